// An object's properties and metadata.

import {
	ApiError,
	badge,
	button,
	card,
	children,
	childText,
	dateTime,
	facts,
	field,
	formDialog,
	h,
	icon,
	muted,
	notice,
	replace,
	s3Xml,
	span,
	textInput,
	toast,
	userText
} from '../../lib/index.js'
import {attributesOf, copyOntoKey} from './copy.js'
import {encodeWords, KMS_KEY, METADATA_PREFIX, userMetadata} from './head.js'
import {pairEditor, pairList} from './pairs.js'
import {publicUrl} from './public-url.js'
import {exactBytes} from './size.js'

const EDITED_HEADERS = {'content-type': 'Content type', 'cache-control': 'Cache control'}
const METADATA_MAX = 100

/**
 * @type {(address: Address, signal: AbortSignal) => Promise<Child>}
 * @returns Whom the object's own ACL lets in.
 */
async function describeAcl({bucket, key, version}, signal) {
	try {
		const root = await s3Xml({bucket, key, query: {acl: '', versionId: version}, signal})
		const owner = childText(children(root, 'Owner')[0], 'ID')
		const grantees = children(children(root, 'AccessControlList')[0], 'Grant').flatMap(grant =>
			children(grant, 'Grantee')
		)
		const isPublic = grantees.some(grantee =>
			/\/(All|Authenticated)Users$/.test(childText(grantee, 'URI') ?? '')
		)
		if (isPublic) return badge([icon('globe'), 'Public'], 'danger')
		const others = new Set(
			grantees.map(grantee => childText(grantee, 'ID')).filter(id => id && id !== owner)
		)
		return others.size > 0 ? ['Shared with ', userText([...others].join(', '))] : 'Owner only'
	} catch (error) {
		if (!(error instanceof ApiError)) throw error
		return muted(
			'span',
			error.code === 'AccessDenied' ? 'Not visible to this key' : 'Could not be read'
		)
	}
}

/** @type {(address: Address, head: Headers, signal: AbortSignal) => HTMLElement} */
export function detailsCard(address, head, signal) {
	const size = Number(head.get('content-length'))
	/** @type {(label: string, name: string, show?: (value: string) => Child) => [string, Child] | null} */
	const fact = (label, name, show = value => span('mono', userText(value))) => {
		const value = head.get(name)
		return value ? [label, show(value)] : null
	}
	/** @type {(value: string) => string} */
	const date = value => dateTime(Date.parse(value))
	const acl = h('span', null, '…')
	void describeAcl(address, signal).then(result => replace(acl, result))
	return card(
		{title: 'Details'},
		facts([
			['Size', exactBytes(size)],
			fact('Modified', 'last-modified', date),
			fact('ETag', 'etag'),
			...[...head.keys()]
				.filter(name => /^x-amz-checksum-(?!type)/.test(name))
				.map(name => fact(name.split('-')[3].toUpperCase(), name)),
			fact('Version', 'x-amz-version-id'),
			fact('KMS key', KMS_KEY),
			['ACL', acl],
			fact('Expires', 'x-amz-expiration', value =>
				date(/expiry-date="(.*?)"/.exec(value)?.[1] ?? '')
			)
		]),
		publicUrl(address, head, signal)
	)
}

/** @type {(address: Address, head: Headers) => Promise<boolean>} */
function editMetadata(address, head) {
	const inputs = Object.entries(EDITED_HEADERS).map(([name, label]) => ({
		name,
		label,
		control: textInput({value: head.get(name) ?? '', pattern: '[ -~]*'})
	}))
	/** @type {(name: string) => string | null} */
	const checkName = name =>
		/^[a-z\d!#$%&'*+.^_`|~-]+$/.test(name) ? null : 'Use lowercase letters, digits and hyphens.'
	const editor = pairEditor({
		noun: 'entry',
		pairs: userMetadata(head),
		max: METADATA_MAX,
		checkName
	})
	const onsubmit = async () => {
		const kept = Object.entries(attributesOf(head)).filter(
			([name]) => !name.startsWith(METADATA_PREFIX) && !(name in EDITED_HEADERS)
		)
		const edited = inputs
			.map(({name, control}) => [name, control.value.trim()])
			.filter(([, value]) => value)
		const own = editor.read().map(([name, value]) => [METADATA_PREFIX + name, encodeWords(value)])
		await copyOntoKey(address, head, Object.fromEntries([...kept, ...edited, ...own]))
		toast('Metadata saved.')
	}
	return formDialog(
		{title: 'Edit metadata', submit: 'Save', onsubmit},
		inputs.map(({label, control}) => field(label, control)),
		h('fieldset', null, h('legend', null, 'User metadata'), editor.element),
		notice(
			'info',
			null,
			'Saving writes the object again. The copy keeps its tags, but not its ACL or lock.'
		)
	)
}

/**
 * @param {Address} address
 * @param {Headers} head
 * @param {boolean} isEditable
 * @param {() => unknown} onchange
 */
export function metadataCard(address, head, isEditable, onchange) {
	const standard = Object.entries(attributesOf(head)).filter(
		([name]) => !name.startsWith(METADATA_PREFIX)
	)
	const onclick = async () => (await editMetadata(address, head)) && onchange()
	const edit =
		isEditable &&
		!address.version &&
		button('Edit', {icon: 'edit', small: true, name: 'Edit metadata', onclick})
	return card(
		{title: 'Metadata', actions: edit},
		pairList([...standard, ...userMetadata(head)], 'No metadata.')
	)
}
