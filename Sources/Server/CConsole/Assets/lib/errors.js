// Failed requests, with what happened and what to do about it.

import {isAdministrator} from './session.js'
import {childText, parseXml} from './xml.js'

const RETRY = 'Try again. If it keeps failing, run "dstnode status" and read the gateway\'s log.'
const DENIED_ADMINISTRATOR =
	"Admin rights do not override a bucket's owner, a policy or a lock. Find the rule under " +
	'Access, Explain.'

/** @type {Strings} */
const REMEDIES = {
	AccessDenied: 'Ask an administrator for the permission, or sign in with a key that has it.',
	BadDigest: 'The data changed on its way to the gateway. Try again.',
	BucketAlreadyExists: 'Choose another name.',
	BucketNotEmpty: 'Delete its objects, versions and unfinished uploads first.',
	InvalidAccessKeyId: 'Check the key ID, or ask an administrator for a new key.',
	NetworkError: 'Check your connection and that the gateway is running, then try again.',
	NoSuchBucket: 'Check the name. The bucket may have been deleted.',
	NoSuchKey: 'The object may have been deleted. Reload its folder.',
	NoSuchUpload: 'Start the upload again.',
	QuotaExceeded: 'Delete objects, or ask an administrator to raise the quota.',
	RequestTimeTooSkewed: "This computer's clock has changed. Sign out and sign in again.",
	ServiceUnavailable:
		'The cluster may have lost its quorum or too many nodes. An administrator finds the cause ' +
		'in the Overview or with "dstnode status".',
	SignatureDoesNotMatch:
		'Sign in again. A proxy in front of the gateway must pass the Host header and the path on ' +
		'unchanged.',
	SlowDown: 'Wait a moment, then try again.',
	Timeout: 'A change may still have been applied. Check the result, then try again.'
}

const INVALID_KEY = [
	'AccessKeyDisabled',
	'AccessKeyExpired',
	'ExpiredToken',
	'InvalidAccessKeyId',
	'InvalidToken',
	'SessionRevoked',
	'UserDisabled'
]

export class ApiError extends Error {
	/**
	 * @param {number} status The HTTP status, or 0 if there was no response.
	 * @param {string} code S3's error code, `NetworkError` or `Timeout`.
	 * @param {string} message
	 * @param {string} [remedy]
	 */
	constructor(status, code, message, remedy) {
		super(message)
		this.name = 'ApiError'
		this.status = status
		this.code = code
		const usual =
			code === 'AccessDenied' && isAdministrator() ? DENIED_ADMINISTRATOR : REMEDIES[code]
		this.remedy = remedy ?? usual ?? (status >= 500 ? RETRY : '')
		/** @type {Element | undefined} The error document, for its further fields. */
		this.document = undefined
	}

	/** Tells apart errors that share a code. */
	get reason() {
		return childText(this.document, 'Reason')
	}
}

/** @type {Record<number, [string, string]>} For responses without a document, as to HEAD. */
const BY_STATUS = {
	0: ['NetworkError', 'The gateway cannot be reached.'],
	403: ['AccessDenied', 'This key is not allowed to do that.'],
	404: ['NotFound', 'The bucket or object does not exist.'],
	503: ['ServiceUnavailable', 'The gateway cannot serve the request now.']
}

/**
 * @param {number} status 0 if the connection failed.
 * @param {string} text The response's body.
 * @returns {ApiError}
 */
export function errorFrom(status, text) {
	const [code, message] = BY_STATUS[status] ?? ['HttpError', `The request failed: HTTP ${status}.`]
	let root
	try {
		root = text.includes('<Error') ? parseXml(text) : undefined
		// IAM wraps it.
		root = root?.querySelector('Error') ?? root
	} catch {
		// A proxy's page or a truncated document: only the status is known.
		return new ApiError(status, code, message)
	}
	const error = new ApiError(
		status,
		childText(root, 'Code') ?? code,
		childText(root, 'Message') || message
	)
	error.document = root
	return error
}

/** @type {(error: unknown) => boolean} Whether the work was cancelled, which needs no message. */
export function isAbort(error) {
	return error instanceof DOMException && error.name === 'AbortError'
}

/** @type {(error: unknown) => boolean} Whether the key is unknown, disabled or expired. */
export function isInvalidKey(error) {
	return error instanceof ApiError && INVALID_KEY.includes(error.reason ?? error.code)
}

/** @type {(error: unknown) => string} What happened, then the remedy. */
export function describeError(error) {
	const message = messageOf(error)
	if (!(error instanceof ApiError) || !error.remedy) return message
	return `${message}${/[.!?]$/.test(message) ? '' : '.'} ${error.remedy}`
}

/** @type {(error: unknown, code: string) => error is ApiError} */
export function hasCode(error, code) {
	return error instanceof ApiError && error.code === code
}

/** @param {unknown} error */
export const messageOf = error => (error instanceof Error ? error.message : String(error))
