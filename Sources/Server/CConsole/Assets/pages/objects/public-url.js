// An object's plain URL, if anyone can read it.

import {
	ApiError,
	copyField,
	describeError,
	div,
	load,
	muted,
	notice,
	plainUrl,
	send,
	visible
} from '../../lib/index.js'

/**
 * Asks without a signature or cookies. No reading of ACLs, policies and blocks could be as certain.
 * @type {(url: string, head: Headers, signal: AbortSignal) => Promise<boolean>}
 */
async function isPublic(url, head, signal) {
	let response
	try {
		response = await send(url, {method: 'HEAD', credentials: 'omit'}, {signal})
	} catch (error) {
		if (error instanceof ApiError && [401, 403].includes(error.status)) return false
		throw error
	}
	// A proxy may return its sign-in page instead, and marks an ETag as weak when it compresses.
	const [found, wanted] = [response.headers, head].map(all => all.get('etag')?.replace(/^W\//, ''))
	if (found === wanted) return true
	throw new Error('The plain URL returned something other than this object. Reload the page.')
}

/** @type {(address: Address, head: Headers, signal: AbortSignal) => HTMLElement} */
export function publicUrl(address, head, signal) {
	const content = div('public-url')
	load(content, signal, async () => {
		const url = plainUrl(address)
		try {
			if (!(await isPublic(url, head, signal)))
				return muted('p', 'Not public: a request without a key is denied.')
		} catch (error) {
			signal.throwIfAborted()
			return notice('warn', 'Could not check whether it is public', visible(describeError(error)))
		}
		return [
			copyField('Public URL', url),
			div('hint', 'This browser could read it without a key. The URL does not expire.')
		]
	})
	return content
}
