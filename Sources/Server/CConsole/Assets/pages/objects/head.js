// An object's headers, and the user metadata in them.

import {ApiError, s3} from '../../lib/index.js'

export const KMS_KEY = 'x-amz-server-side-encryption-aws-kms-key-id'
export const METADATA_PREFIX = 'x-amz-meta-'

/**
 * @param {Address} address
 * @param {AbortSignal} [signal]
 * @returns {Promise<Headers>}
 * @throws {ApiError} A response to HEAD has no error document, so the cause is told from its status.
 */
export async function headObject({bucket, key, version}, signal) {
	const headers = {'x-amz-checksum-mode': 'ENABLED'}
	try {
		return (await s3({method: 'HEAD', bucket, key, query: {versionId: version}, headers, signal}))
			.headers
	} catch (error) {
		if (!(error instanceof ApiError)) throw error
		if (error.status === 404 || error.status === 405) {
			throw new ApiError(
				404,
				'NoSuchKey',
				`This ${version ? 'version' : 'object'} does not exist, or was deleted.`,
				'Check the name, or open its folder.'
			)
		}
		if (error.status !== 400 || error.code !== 'HttpError') throw error
		const message =
			'The object is encrypted with a customer key (SSE-C), or its address is invalid.'
		throw new ApiError(
			400,
			'InvalidRequest',
			message,
			'Read such an object with an S3 client and its key.'
		)
	}
}

/**
 * @param {string} value A header's value. S3 returns one that is not ASCII as RFC 2047 words.
 * @returns {string}
 */
function decodeWords(value) {
	const word = /^=\?UTF-8\?B\?((?:[a-z\d+/]{4})*(?:[a-z\d+/]{2}==|[a-z\d+/]{3}=)?)\?=$/i
	const words = value.split(' ').map(part => word.exec(part)?.[1])
	if (words.includes(undefined)) return value
	const binary = words.map(text => atob(text ?? '')).join('')
	return new TextDecoder().decode(Uint8Array.from(binary, byte => byte.charCodeAt(0)))
}

/** @type {(text: string) => string} A value that a header can carry. */
export function encodeWords(text) {
	if (/^[ -~]*$/.test(text)) return text
	return `=?UTF-8?B?${btoa(String.fromCharCode(...new TextEncoder().encode(text)))}?=`
}

/**
 * @param {Headers} head
 * @returns {[string, string][]} The names without their prefix, and the decoded values.
 */
export function userMetadata(head) {
	return [...head]
		.filter(([name]) => name.startsWith(METADATA_PREFIX))
		.map(([name, value]) => [name.slice(METADATA_PREFIX.length), decodeWords(value)])
}
