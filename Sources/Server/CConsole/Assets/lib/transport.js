// `fetch` with a limit on every wait.

import {ApiError, errorFrom} from './errors.js'

const TIMEOUT_MILLISECONDS = 45_000

/**
 * @param {string} url
 * @param {RequestInit} init
 * @param {Limits} limits
 * @returns {Promise<Response>} A successful response. Read a stream's errors from its reader.
 * @throws {ApiError | DOMException} The latter is an `AbortError`.
 */
export async function send(url, init, {signal, timeout = TIMEOUT_MILLISECONDS}) {
	const stalled = new AbortController()
	const request = new Request(url, {
		...init,
		cache: 'no-store',
		redirect: 'error',
		signal: AbortSignal.any(signal ? [signal, stalled.signal] : [stalled.signal])
	})
	/** @type {<T>(step: Promise<T>) => Promise<T>} */
	const limited = async step => {
		const timer = setTimeout(() => stalled.abort(), timeout)
		try {
			return await step
		} catch {
			signal?.throwIfAborted()
			if (!stalled.signal.aborted) throw errorFrom(0, '')
			throw new ApiError(0, 'Timeout', `The gateway did not respond within ${timeout / 1000} s.`)
		} finally {
			clearTimeout(timer)
		}
	}

	const response = await limited(fetch(request))
	if (!response.ok) throw errorFrom(response.status, await limited(response.text()))
	if (!response.body || response.status === 204) return response
	const reader = response.body.getReader()
	const body = new ReadableStream({
		async pull(controller) {
			const {done, value} = await limited(reader.read())
			if (done) controller.close()
			else controller.enqueue(value)
		},
		cancel: reason => reader.cancel(reason)
	})
	return new Response(body, {status: response.status, headers: response.headers})
}

/**
 * Unlike `response.text()`, this keeps the `ApiError` of a body that breaks off.
 * @type {(response: Response) => Promise<string>}
 */
export async function readText(response) {
	if (!response.body) return ''
	const reader = response.body.getReader()
	const decoder = new TextDecoder()
	let text = ''
	for (let part = await reader.read(); !part.done; part = await reader.read()) {
		text += decoder.decode(part.value, {stream: true})
	}
	return text + decoder.decode()
}
