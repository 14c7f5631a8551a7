// Uploads one file, in parts if it is large. A second run sends only the parts that are missing.

import {ApiError, hasCode, sum} from '../../../lib/index.js'
import {headObject} from '../head.js'
import {abortUpload, completeUpload, createUpload, partRanges} from '../multipart.js'
import {checksumOf, put} from './put.js'

const PART_BYTES = 8 * 1024 ** 2
// Browsers open six connections to a host; two stay free for the pages.
export const REQUESTS_MAX = 4
const RETRY_MILLISECONDS = [500, 1500, 4000]
const TRANSIENT_CODES = [
	'BadDigest',
	'ConditionalRequestConflict',
	'IncompleteBody',
	'RequestTimeout'
]

let requestCount = 0
/** @type {(() => void)[]} At most `REQUESTS_MAX` for each running transfer. */
const waiters = []

/** @type {<T>(work: () => Promise<T>) => Promise<T>} */
async function withConnection(work) {
	if (requestCount < REQUESTS_MAX) requestCount += 1
	else await new Promise(resolve => waiters.push(() => resolve(null)))
	try {
		return await work()
	} finally {
		const next = waiters.shift()
		if (next) next()
		else requestCount -= 1
	}
}

/** @type {(error: unknown) => boolean} */
export const isConflict = error => error instanceof ApiError && error.status === 412

export class Transfer {
	/** Whether an object of the same name may be overwritten. */
	replaces = false
	/** The number of requests that wait for another attempt. */
	retrying = 0
	#uploadId = ''
	/** @type {Part[]} */
	#parts = []
	/** @type {number[]} The bytes sent of each part. */
	#sent = []

	/**
	 * @param {string} bucket
	 * @param {string} key
	 * @param {Blob} file
	 */
	constructor(bucket, key, file) {
		this.bucket = bucket
		this.key = key
		this.file = file
	}

	get sent() {
		return sum(this.#sent)
	}

	/**
	 * @param {AbortSignal} signal
	 * @throws {ApiError} Status 412 if the object exists and may not be replaced.
	 */
	async run(signal) {
		const attributes = {'content-type': this.file.type || 'application/octet-stream'}
		/** @type {Strings} */
		const conditions = this.replaces ? {} : {'if-none-match': '*'}
		if (this.file.size <= PART_BYTES) {
			await this.#runWhole({...attributes, ...conditions}, signal)
			return
		}
		if (!this.#uploadId) {
			// The condition is checked at the completion, too late to save the transfer.
			if (!this.replaces && (await this.#existing(signal)))
				throw new ApiError(412, 'PreconditionFailed', 'The object exists.')
			this.#uploadId = await this.#retried(() => createUpload(this, attributes), signal)
		}
		try {
			await this.#sendParts(signal)
			await this.#retried(
				() => completeUpload(this, this.#uploadId, this.#parts, conditions),
				signal
			)
			this.#uploadId = ''
		} catch (error) {
			if (hasCode(error, 'NoSuchUpload')) this.#forgetParts()
			throw error
		}
	}

	/** Removes the parts that were uploaded. */
	async discard() {
		const uploadId = this.#uploadId
		this.#forgetParts()
		if (uploadId) await abortUpload(this, uploadId)
	}

	#forgetParts() {
		this.#uploadId = ''
		this.#parts = []
		this.#sent = []
	}

	/**
	 * @param {AbortSignal} signal
	 * @returns {Promise<Headers | null>} Null also if the object cannot be read; the write then decides.
	 */
	async #existing(signal) {
		try {
			return await headObject(this, signal)
		} catch (error) {
			if (error instanceof ApiError) return null
			throw error
		}
	}

	/**
	 * @param {Strings} headers
	 * @param {AbortSignal} signal
	 */
	async #runWhole(headers, signal) {
		const checksum = await checksumOf(this.file, signal)
		let attempts = 0
		try {
			await this.#retried(() => {
				attempts += 1
				return this.#send(0, {body: this.file, headers, checksum, signal})
			}, signal)
		} catch (error) {
			// The object may be our own, from an attempt whose response was lost.
			const head = attempts > 1 && isConflict(error) ? await this.#existing(signal) : null
			const isSame =
				head?.get('x-amz-checksum-crc32') === checksum &&
				Number(head.get('content-length')) === this.file.size
			if (!isSame) throw error
		}
	}

	/** @param {AbortSignal} signal */
	async #sendParts(signal) {
		const missing = [...partRanges(this.file.size, PART_BYTES).entries()].filter(
			([index]) => !this.#parts[index]
		)
		const lane = async () => {
			for (let next = missing.shift(); next; next = missing.shift()) {
				const [index, {start, end}] = next
				const body = this.file.slice(start, end)
				const query = {uploadId: this.#uploadId, partNumber: index + 1}
				try {
					const checksum = await checksumOf(body, signal)
					const etag = await this.#retried(
						() => this.#send(index, {body, query, checksum, signal}),
						signal
					)
					this.#parts[index] = {etag, checksum}
				} catch (error) {
					// The other lanes finish their parts, which the next run then need not send.
					missing.length = 0
					throw error
				}
			}
		}
		for (const outcome of await Promise.allSettled(Array.from({length: REQUESTS_MAX}, lane))) {
			if (outcome.status === 'rejected') throw outcome.reason
		}
	}

	/**
	 * @param {number} index
	 * @param {{body: Blob, checksum: string, signal: AbortSignal, headers?: Strings,
	 *   query?: Query}} request
	 * @returns {Promise<string>} The ETag.
	 */
	async #send(index, {checksum, ...request}) {
		const headers = {...request.headers, 'x-amz-checksum-crc32': checksum}
		/** @param {number} bytes */
		const note = bytes => {
			this.#sent[index] = bytes
		}
		try {
			const etag = await withConnection(() =>
				put({...request, bucket: this.bucket, key: this.key, headers}, note)
			)
			note(request.body.size)
			return etag
		} catch (error) {
			note(0)
			throw error
		}
	}

	/** @type {<T>(attempt: () => Promise<T>, signal: AbortSignal) => Promise<T>} */
	async #retried(attempt, signal) {
		for (const pause of RETRY_MILLISECONDS) {
			signal.throwIfAborted()
			try {
				return await attempt()
			} catch (error) {
				if (!(error instanceof ApiError)) throw error
				const isTransient =
					[0, 500, 502, 503, 504].includes(error.status) || TRANSIENT_CODES.includes(error.code)
				if (!isTransient) throw error
			}
			this.retrying += 1
			await new Promise(resolve => setTimeout(resolve, pause))
			this.retrying -= 1
		}
		signal.throwIfAborted()
		return attempt()
	}
}
