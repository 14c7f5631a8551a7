// Reads objects into an archive. One that cannot be read whole fails the archive.

import {ApiError, describeError, hasCode, s3} from '../../../lib/index.js'
import {ZipWriter} from './writer.js'

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

const RETRY_MILLISECONDS = [500, 1500, 4000]
const TRANSIENT = [0, 429, 500, 502, 503, 504]
/** Small objects are read ahead, since each costs a round trip. */
const AHEAD = 4
const AHEAD_BYTES_MAX = 1024 ** 2

/**
 * Yields the stored bytes of the object that was listed. A broken transfer resumes where it stopped.
 * @type {(bucket: string, entry: Entry, signal: AbortSignal) => AsyncGenerator<Bytes>}
 */
async function* readObject(bucket, {key, size, etag}, signal) {
	// Otherwise the browser would decompress an object that has a Content-Encoding.
	const query = {'response-content-encoding': 'identity'}
	let [offset, failures] = [0, 0]
	do {
		const headers = {
			...(etag && {'if-match': etag}),
			...(offset > 0 && {range: `bytes=${offset}-`})
		}
		try {
			const reader = (await s3({bucket, key, query, headers, signal})).body?.getReader()
			for (let part = await reader?.read(); part?.value; part = await reader?.read()) {
				offset += part.value.length
				failures = 0
				yield part.value
			}
			return
		} catch (error) {
			const isTransient = error instanceof ApiError && TRANSIENT.includes(error.status)
			if (!isTransient || failures === RETRY_MILLISECONDS.length) throw error
			await new Promise(resolve => setTimeout(resolve, RETRY_MILLISECONDS[failures]))
			failures += 1
		}
	} while (offset < size || size === 0)
}

/** @type {(chunks: AsyncIterable<Bytes>) => Promise<Bytes[]>} */
async function readAll(chunks) {
	const all = []
	for await (const chunk of chunks) all.push(chunk)
	return all
}

/** @type {(key: string, cause: unknown) => Error} */
function failure(key, cause) {
	const isChanged = hasCode(cause, 'PreconditionFailed') || hasCode(cause, 'NoSuchKey')
	const reason = isChanged ? 'It was replaced or deleted after the listing.' : describeError(cause)
	return new Error(`“${key}” could not be added. ${reason}`, {cause})
}

/**
 * @param {{bucket: string, members: ZipMember[], sink: ZipSink, signal: AbortSignal}} job
 * @param {(objects: number, size: number) => void} onprogress What has been added so far.
 */
export async function writeArchive({bucket, members, sink, signal: outer}, onprogress) {
	const ended = new AbortController()
	const signal = AbortSignal.any([outer, ended.signal])
	const writer = new ZipWriter(sink)
	/** @type {Map<number, Promise<PromiseSettledResult<Bytes[]>[]>>} A failure waits for its turn. */
	const ahead = new Map()
	let [index, size] = [0, 0]
	/** @type {(member: ZipMember) => AsyncGenerator<Bytes>} */
	async function* content({entry, path}) {
		if (path.endsWith('/')) return
		const [early] = (await ahead.get(index)) ?? []
		ahead.delete(index)
		if (early?.status === 'rejected') throw early.reason
		for await (const chunk of early?.value ?? readObject(bucket, entry, signal)) {
			yield chunk
			size += chunk.length
			onprogress(index, size)
		}
	}
	try {
		for (const member of members) {
			signal.throwIfAborted()
			for (const [i, {entry, path}] of members.slice(index, index + AHEAD).entries()) {
				if (ahead.has(index + i) || entry.size > AHEAD_BYTES_MAX || path.endsWith('/')) continue
				ahead.set(index + i, Promise.allSettled([readAll(readObject(bucket, entry, signal))]))
			}
			await writer.add(member.path, member.entry, content(member)).catch(error => {
				signal.throwIfAborted()
				throw failure(member.entry.key, error)
			})
			index += 1
			onprogress(index, size)
		}
		await writer.finish()
		signal.throwIfAborted()
		await sink.close()
	} catch (error) {
		await sink.abort()
		throw error
	} finally {
		ended.abort()
	}
}
