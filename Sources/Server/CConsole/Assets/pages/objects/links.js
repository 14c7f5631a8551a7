// Presigned URLs, for downloads and for sharing.

import {
	checkbox,
	checkInput,
	copyField,
	dateTime,
	dialog,
	div,
	field,
	h,
	muted,
	presign,
	replace,
	select,
	serverNow,
	session,
	uriEncode,
	userText
} from '../../lib/index.js'
import {headObject} from './head.js'
import {baseName, fileName} from './paths.js'
import {publicUrl} from './public-url.js'

const DOWNLOAD_SECONDS = 900
const LIFETIMES = {900: '15 minutes', 3600: '1 hour', 86400: '1 day', 604800: '7 days'}

/** @type {(address: Address, seconds: number, isAttachment: boolean) => string} */
function objectUrl({bucket, key, version}, seconds, isAttachment) {
	const name = fileName(baseName(key))
	const attachment = {
		'response-content-disposition': `attachment; filename*=UTF-8''${uriEncode(name)}`,
		// Otherwise the browser would decompress an object that has a Content-Encoding.
		'response-content-encoding': 'identity'
	}
	return presign({
		bucket,
		key,
		seconds,
		query: {versionId: version, ...(isAttachment && attachment)}
	})
}

/**
 * The browser streams the object to disk. It would not report why that is refused, so this asks first.
 * @param {Address} address
 */
export async function download(address) {
	await headObject(address)
	h('a', {href: objectUrl(address, DOWNLOAD_SECONDS, true), download: ''}).click()
}

/**
 * Shows a link, once it is certain that the signing key may read the object.
 * @param {Address} address
 */
export async function share(address) {
	const head = await headObject(address)
	const closed = new AbortController()
	const lifetime = select(LIFETIMES, '3600')
	const attachment = checkInput(false)
	const result = div('stack')
	const update = () => {
		const seconds = Number(lifetime.value)
		const subject = address.version ? 'this version' : 'the object, and what later replaces it,'
		replace(
			result,
			copyField('Link', objectUrl(address, seconds, attachment.checked)),
			muted(
				'p',
				`Anyone with the link can read ${subject} until ${dateTime(serverNow() + seconds * 1000)}. `,
				session().isSso
					? 'Signing out does not end it.'
					: (session().caller?.isRoot ?? session().isAdmin)
						? 'Signing out does not end it; only changing the root key does.'
						: 'Signing out does not end it; disabling your access key does.',
				session().token && ' It also ends when your temporary credentials expire.'
			)
		)
	}
	lifetime.addEventListener('change', update)
	attachment.addEventListener('change', update)
	update()
	dialog(
		{title: ['Share ', userText(baseName(address.key))], onclose: () => closed.abort()},
		field('Expires after', lifetime),
		checkbox('Save as a file instead of opening', attachment),
		result,
		publicUrl(address, head, closed.signal)
	)
}
