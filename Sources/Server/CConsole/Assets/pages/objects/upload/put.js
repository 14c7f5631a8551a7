// Sends one body with its CRC32. XMLHttpRequest is used because `fetch` reports no upload progress.

import {ApiError, crc32, crc32Base64, errorFrom, sign} from '../../../lib/index.js'

const STALL_MILLISECONDS = 60_000
const READ_BYTES = 2 * 1024 ** 2

/** @type {(body: Blob, signal: AbortSignal) => Promise<string>} */
export async function checksumOf(body, signal) {
	let crc = 0
	for (let start = 0; start < body.size; start += READ_BYTES) {
		signal.throwIfAborted()
		const slice = await body
			.slice(start, start + READ_BYTES)
			.arrayBuffer()
			.catch(cause => {
				throw new Error(
					'The file cannot be read. It may have been changed or moved; add it again.',
					{cause}
				)
			})
		crc = crc32(new Uint8Array(slice), crc)
	}
	return crc32Base64(crc)
}

/**
 * @param {S3Request & {body: Blob, signal: AbortSignal}} request
 * @param {(sent: number) => void} onprogress
 * @returns {Promise<string>} The ETag.
 */
export function put(request, onprogress) {
	const {body, signal} = request
	return new Promise((resolve, reject) => {
		signal.throwIfAborted()
		const {url, headers} = sign({...request, method: 'PUT'})
		const xhr = new XMLHttpRequest()
		const abort = () => xhr.abort()
		let timer = 0
		const watch = () => {
			clearTimeout(timer)
			timer = setTimeout(() => {
				const message = `The upload made no progress for ${STALL_MILLISECONDS / 1000} s.`
				reject(new ApiError(0, 'NetworkError', message))
				abort()
			}, STALL_MILLISECONDS)
		}
		xhr.upload.onprogress = ({loaded}) => {
			watch()
			onprogress(loaded)
		}
		xhr.onloadend = () => {
			clearTimeout(timer)
			signal.removeEventListener('abort', abort)
			if (xhr.status === 200) resolve(xhr.getResponseHeader('etag') ?? '')
			else reject(signal.aborted ? signal.reason : errorFrom(xhr.status, xhr.responseText))
		}
		xhr.open('PUT', url)
		for (const [name, value] of Object.entries(headers)) xhr.setRequestHeader(name, value)
		signal.addEventListener('abort', abort)
		watch()
		xhr.send(body)
	})
}
