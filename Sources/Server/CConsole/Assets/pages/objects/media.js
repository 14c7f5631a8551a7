// Previews of PDF, audio and video, in the browser's own viewers.

import {div, emptyState, errorState, h, presign} from '../../lib/index.js'
import {headObject} from './head.js'

/** The player's URL can be copied from its menu, so it should not last long. */
const PLAY_SECONDS = 3600
export const PDF = 'application/pdf'

/** @type {Strings} By file extension. */
const TYPES = {
	pdf: PDF,
	aac: 'audio/aac',
	flac: 'audio/flac',
	m4a: 'audio/mp4',
	mp3: 'audio/mpeg',
	oga: 'audio/ogg',
	ogg: 'audio/ogg',
	opus: 'audio/ogg',
	wav: 'audio/wav',
	m4v: 'video/mp4',
	mkv: 'video/x-matroska',
	mov: 'video/quicktime',
	mp4: 'video/mp4',
	ogv: 'video/ogg',
	webm: 'video/webm'
}

/**
 * @type {(key: string, contentType: string) => string | undefined}
 * @returns A type that no browser runs as a document. Playlists, which name other URLs, get none.
 */
export function mediaType(key, contentType) {
	const declared = contentType.split(';')[0].trim().toLowerCase()
	if (/mpegurl|scpls/.test(declared)) return undefined
	if (declared === PDF || /^(audio|video)\/[a-z\d.-]+$/.test(declared)) return declared
	const extension = /\.(\w+)$/.exec(key)?.[1].toLowerCase() ?? ''
	const isNamed = /octet-stream/.test(declared) && Object.hasOwn(TYPES, extension)
	return isNamed ? TYPES[extension] : undefined
}

/**
 * Browsers show no PDF in a sandboxed frame. The frame gets a copy whose type is fixed here, so only
 * the PDF viewer, which has an origin of its own, ever parses it. Unlike a presigned URL, the copy's
 * address tells a script in the PDF neither the key's ID nor a session token.
 * @type {(content: Blob, signal: AbortSignal) => Promise<HTMLElement>}
 */
export async function pdfPreview(content, signal) {
	if (!(await content.slice(0, 1024).text()).includes('%PDF-'))
		return emptyState('file', 'No preview', 'The content is not a PDF. Download it to open it.')
	signal.throwIfAborted()
	const src = URL.createObjectURL(new Blob([content], {type: PDF}))
	signal.addEventListener('abort', () => URL.revokeObjectURL(src))
	return h('iframe', {class: 'preview-pdf', title: 'Preview', src: `${src}#navpanes=0&view=FitH`})
}

/**
 * The browser reads the parts that it plays, so the object may have any size.
 * @param {Address} address
 * @param {string} type Of audio or video.
 * @param {Reload} reload
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
export function playerPreview(address, type, reload, signal) {
	const {bucket, key, version} = address
	const query = {
		versionId: version,
		'response-content-type': type,
		'response-cache-control': 'no-store'
	}
	const src = presign({bucket, key, query, seconds: PLAY_SECONDS})
	const tag = type.startsWith('audio/') ? 'audio' : 'video'
	const player = h(tag, {src, controls: true, preload: 'metadata', 'aria-label': 'Preview'})
	const frame = div('preview-player', player)
	// A player reports a refusal, an outage and an unknown format alike.
	const explain = async () => {
		await headObject(address, signal)
		throw new Error(
			player.readyState > 0 || player.currentTime > 0
				? 'Playback broke off: the connection failed, the link expired or the content is damaged.'
				: 'This browser could not play the content. Download the object to open it.'
		)
	}
	player.addEventListener('error', () =>
		explain().catch(error => signal.aborted || frame.replaceChildren(errorState(error, reload)))
	)
	signal.addEventListener('abort', () => {
		player.removeAttribute('src')
		player.load()
	})
	return frame
}
