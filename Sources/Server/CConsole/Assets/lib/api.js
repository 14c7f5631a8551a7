// The S3 and admin APIs, signed with the current sign-in.

import {crc32, crc32Base64} from './crc32.js'
import {ApiError, errorFrom, isInvalidKey} from './errors.js'
import {endSession, session} from './session.js'
import {hex, sha256} from './sha256.js'
import {signHeaders, signUrl, UNSIGNED_PAYLOAD, uriEncode} from './sigv4.js'
import {readText, send} from './transport.js'
import {parseXml} from './xml.js'

export {ApiError, describeError, errorFrom, isAbort} from './errors.js'

export const ADMIN_PATH = '/-/admin/v1'

/** @type {(segment: string) => boolean} */
const isDotSegment = segment => /^(\.|%2e){1,2}$/i.test(segment)

/**
 * Browsers resolve `.` and `..` in a URL, which would address another object. The slashes of such
 * a key are therefore encoded.
 * @type {(bucket: string | undefined, key: string | undefined) => string}
 */
function s3Path(bucket, key) {
	if (bucket === undefined) return '/'
	if (!/^[a-z0-9][\w.-]*$/i.test(bucket)) {
		const rule = 'Use 3 to 63 lowercase letters, digits, dots and hyphens.'
		throw new ApiError(400, 'InvalidBucketName', 'This is not a valid bucket name.', rule)
	}
	if (key === undefined) return `/${bucket}`
	if (key === '' || key === '.' || key === '..') {
		const message = `A browser cannot address an object named "${key}".`
		throw new ApiError(400, 'InvalidURI', message, 'Use an S3 client such as the AWS CLI.')
	}
	const segments = key.split('/').map(uriEncode)
	return `/${bucket}/${segments.join(segments.some(isDotSegment) ? '%2F' : '/')}`
}

/**
 * Signs a request that the caller sends. A string body is signed and gets a CRC32; a Blob is not.
 * @type {(request: S3Request) => SignedRequest}
 */
export function sign({method = 'GET', bucket, key, query = {}, headers = {}, body = ''}) {
	const all = {...headers}
	// On CompleteMultipartUpload the header would be the checksum of the object, not of the body.
	const isCompletion = method === 'POST' && 'uploadId' in query
	const hasChecksum = Object.keys(headers).some(name => /^x-amz-checksum-/i.test(name))
	if (typeof body === 'string' && body !== '' && !isCompletion && !hasChecksum) {
		all['x-amz-checksum-crc32'] = crc32Base64(crc32(new TextEncoder().encode(body)))
	}
	const payloadHash = typeof body === 'string' ? hex(sha256(body)) : UNSIGNED_PAYLOAD
	const signed = signHeaders(session(), {
		method,
		path: s3Path(bucket, key),
		query,
		headers: all,
		payloadHash
	})
	// Without the header, a browser adds its own, which would be stored with the object.
	if (method === 'PUT' || method === 'POST') signed.headers['cache-control'] ??= ''
	return signed
}

/**
 * Sends a signed request, and ends the sign-in if the gateway no longer accepts its key.
 * @param {SignedRequest} signed
 * @param {Pick<S3Request, 'method' | 'body' | 'signal' | 'timeout'>} request
 * @returns {Promise<Response>}
 */
export async function sendSigned({url, headers}, {method, body, signal, timeout}) {
	const signer = session()
	// As a Blob, a string gets no Content-Type from the browser.
	const payload = typeof body === 'string' ? new Blob([body]) : body
	try {
		return await send(url, {method, headers, body: payload}, {signal, timeout})
	} catch (error) {
		if (isInvalidKey(error) && session() === signer) endSession('revoked')
		throw error
	}
}

/**
 * @param {S3Request} request
 * @returns {Promise<Response>}
 * @throws {ApiError}
 */
export async function s3(request) {
	return sendSigned(sign(request), request)
}

/**
 * @param {S3Request} request
 * @returns {Promise<Element>} The root of the response's document.
 * @throws {ApiError} Also for the error document that a copy or a completion sends with status 200.
 */
export async function s3Xml(request) {
	const text = await readText(await s3(request))
	const root = parseXml(text.trimStart())
	if (root.localName === 'Error') throw errorFrom(500, text.trimStart())
	return root
}

/**
 * @param {{bucket: string, key: string, query?: Query, seconds: number}} request
 * @returns {string} A URL with which anyone can read the object for that long.
 */
export function presign({bucket, key, query = {}, seconds}) {
	return signUrl(session(), {path: s3Path(bucket, key), query, seconds})
}

/** @type {(address: Address) => string} A URL without a signature. */
export function plainUrl({bucket, key, version}) {
	return location.origin + s3Path(bucket, key) + (version ? `?versionId=${uriEncode(version)}` : '')
}

/**
 * @param {string} method
 * @param {string} path Below `/-/admin/v1`, with its segments percent-encoded.
 * @param {AdminOptions} [options]
 * @returns {Promise<any>} The response's JSON, or undefined if it has no body.
 * @throws {ApiError}
 */
export async function admin(method, path, {body, query = {}, signal, timeout} = {}) {
	if (path.split('/').some(isDotSegment)) {
		const message = 'A browser cannot address a name that consists of dots.'
		throw new ApiError(400, 'InvalidURI', message, 'Use the dstnode command.')
	}
	const text = body === undefined ? undefined : JSON.stringify(body)
	const signed = signHeaders(session(), {
		method,
		path:
			ADMIN_PATH +
			path
				.split('/')
				.map(part => uriEncode(decodeURIComponent(part)))
				.join('/'),
		query,
		headers: text === undefined ? {} : {'content-type': 'application/json'},
		payloadHash: hex(sha256(text ?? ''))
	})
	const reply = await readText(await sendSigned(signed, {method, body: text, signal, timeout}))
	return reply === '' ? undefined : JSON.parse(reply)
}
