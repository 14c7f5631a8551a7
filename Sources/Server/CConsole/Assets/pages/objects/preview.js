// Previews an object. Its content is never parsed as a document of ours.

import {bytes, card, div, emptyState, h, load, muted, s3, visible} from '../../lib/index.js'
import {mediaType, PDF, pdfPreview, playerPreview} from './media.js'

const IMAGE_BYTES_MAX = 20 * 1024 ** 2
const PDF_BYTES_MAX = 50 * 1024 ** 2
const TEXT_BYTES_MAX = 128 * 1024
const SVG = 'image/svg+xml'

/** @type {(text: string) => HTMLElement} */
const noPreview = text => emptyState('file', 'No preview', text)

/**
 * @param {Address} address
 * @param {Headers} head
 * @param {number} limit Also bounds what a Content-Encoding expands to.
 * @param {AbortSignal} signal
 * @returns {Promise<{content: Blob, isCut: boolean}>}
 */
async function readStart({bucket, key, version}, head, limit, signal) {
	// A range of a compressed object cannot be decompressed.
	/** @type {Strings} */
	const headers = head.has('content-encoding') ? {} : {range: `bytes=0-${limit}`}
	const response = await s3({bucket, key, query: {versionId: version}, headers, signal})
	const reader = response.body?.getReader()
	const chunks = []
	let size = 0
	while (reader && size <= limit) {
		const {done, value} = await reader.read()
		if (done) break
		chunks.push(value)
		size += value.length
	}
	await reader?.cancel()
	return {content: new Blob(chunks).slice(0, limit), isCut: size > limit}
}

/**
 * @type {(key: string, contentType: string) => string | undefined}
 * @returns One of a fixed set of image types.
 */
function imageType(key, contentType) {
	const declared = /^image\/(avif|bmp|gif|jpeg|png|svg|webp)\b/i.exec(contentType)
	const named = /octet-stream/i.test(contentType)
		? /\.(avif|bmp|gif|jpe?g|png|svg|webp)$/i.exec(key)
		: null
	const format = (declared ?? named)?.[1].toLowerCase().replace('jpg', 'jpeg')
	return format === 'svg' ? SVG : format && `image/${format}`
}

/**
 * An SVG gets a `data:` URL, whose origin is opaque. As a `blob:` it would have the console's origin
 * when someone opens the image in a tab.
 * @type {(image: Blob, signal: AbortSignal) => Promise<string>}
 */
async function imageUrl(image, signal) {
	signal.throwIfAborted()
	if (image.type !== SVG) {
		const url = URL.createObjectURL(image)
		signal.addEventListener('abort', () => URL.revokeObjectURL(url))
		return url
	}
	const reader = new FileReader()
	return new Promise((resolve, reject) => {
		reader.onload = () => resolve(String(reader.result))
		reader.onerror = () => reject(reader.error)
		reader.readAsDataURL(image)
	})
}

/** @type {(content: Blob, signal: AbortSignal) => Promise<Child>} */
async function imagePreview(content, signal) {
	const image = h('img', {alt: 'Preview', src: await imageUrl(content, signal)})
	const frame = div('preview-image', image)
	image.addEventListener('error', () =>
		frame.replaceWith(noPreview('The content is not an image that this browser can show.'))
	)
	return frame
}

/** @type {(start: {content: Blob, isCut: boolean}) => Promise<Child>} */
async function textPreview({content, isCut}) {
	const text = await content.text()
	const undecodable = text.split('\ufffd').length - 1
	if (text.includes('\0') || undecodable > 1 + text.length / 20) {
		return noPreview(
			'Only text, images, PDF, audio and video can be previewed. Download the object to open it.'
		)
	}
	const shown = text.replaceAll('\r\n', '\n').replace(/[^\n\t]+/g, visible)
	return [
		h('pre', {class: 'preview-text', tabindex: 0, role: 'region', 'aria-label': 'Content'}, shown),
		isCut && muted('p', `Only the first ${bytes(TEXT_BYTES_MAX)} are shown.`)
	]
}

/** @type {(address: Address, head: Headers, signal: AbortSignal) => HTMLElement} */
export function previewCard(address, head, signal) {
	const size = Number(head.get('content-length'))
	const contentType = head.get('content-type') ?? ''
	const type = imageType(address.key, contentType) ?? mediaType(address.key, contentType)
	const container = div('stack')
	/** @type {Reload} */
	const reload = load(container, signal, async () => {
		if (size === 0) return noPreview('The object is empty.')
		if (!type) return textPreview(await readStart(address, head, TEXT_BYTES_MAX, signal))
		if (/^(audio|video)/.test(type)) return playerPreview(address, type, () => reload(), signal)
		if (type === PDF && !navigator.pdfViewerEnabled)
			return noPreview('This browser has no PDF viewer. Download the object to open it.')
		const [noun, limit] = type === PDF ? ['PDF', PDF_BYTES_MAX] : ['image', IMAGE_BYTES_MAX]
		const start = size <= limit && (await readStart(address, head, limit, signal))
		if (!start || start.isCut)
			return noPreview(`The ${noun} is larger than ${bytes(limit)}. Download it to open it.`)
		if (type === PDF) return pdfPreview(start.content, signal)
		return imagePreview(new Blob([start.content], {type}), signal)
	})
	return card({title: 'Preview'}, container)
}
