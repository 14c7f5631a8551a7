// The requests of a multipart upload, for files and for large copies.

import {ApiError, childText, s3, s3Xml, xml} from '../../lib/index.js'

const PARTS_MAX = 10_000

/**
 * @param {number} size The object's.
 * @param {number} preferred
 * @returns {{start: number, end: number}[]} The parts' ranges; `end` is exclusive.
 */
export function partRanges(size, preferred) {
	const step = Math.max(preferred, Math.ceil(size / PARTS_MAX))
	return Array.from({length: Math.ceil(size / step)}, (_, index) => ({
		start: index * step,
		end: Math.min(size, (index + 1) * step)
	}))
}

/**
 * @param {Address} target
 * @param {Strings} attributes The new object's headers.
 * @returns {Promise<string>} The id of an upload whose object gets the CRC32 of its whole content.
 */
export async function createUpload({bucket, key}, attributes) {
	const headers = {
		...attributes,
		'x-amz-checksum-algorithm': 'CRC32',
		'x-amz-checksum-type': 'FULL_OBJECT'
	}
	const root = await s3Xml({method: 'POST', bucket, key, query: {uploads: ''}, headers})
	return childText(root, 'UploadId') ?? ''
}

/**
 * @param {Address} target
 * @param {string} uploadId
 * @param {Part[]} parts
 * @param {Strings} headers Conditions.
 */
export async function completeUpload({bucket, key}, uploadId, parts, headers) {
	const items = parts.map(({etag, checksum}, index) =>
		xml('Part', xml('PartNumber', index + 1), xml('ETag', etag), xml('ChecksumCRC32', checksum))
	)
	const body = String(xml('CompleteMultipartUpload', items))
	await s3Xml({method: 'POST', bucket, key, query: {uploadId}, headers, body})
}

/**
 * @param {Address} target
 * @param {string} uploadId
 */
export async function abortUpload({bucket, key}, uploadId) {
	try {
		await s3({method: 'DELETE', bucket, key, query: {uploadId}})
	} catch (error) {
		if (!(error instanceof ApiError)) throw error
		if (error.code === 'NoSuchUpload') return
		const message = `The uploaded parts of “${key}” could not be removed: ${error.message}`
		throw new ApiError(
			error.status,
			error.code,
			message,
			'The cluster removes them later, by default after 7 days.'
		)
	}
}
