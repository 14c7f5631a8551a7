// Routes live in the URL's fragment, which is never sent to the gateway.

/** @typedef {Query | URLSearchParams} RouteQuery */

/**
 * @param {string[]} parts
 * @param {RouteQuery} [query] Empty values are omitted.
 * @returns {string}
 */
export function link(parts, query = {}) {
	const search = (query instanceof URLSearchParams ? [...query] : Object.entries(query))
		.filter(([, value]) => (value ?? '') !== '')
		.map(([name, value]) => `${name}=${encodeURIComponent(value ?? '').replaceAll('%2F', '/')}`)
		.join('&')
	return `#/${parts.map(encodeURIComponent).join('/')}${search ? `?${search}` : ''}`
}

/**
 * Opens a route. The current route is rendered again.
 * @type {(parts: string[], query?: RouteQuery) => void}
 */
export function navigate(parts, query) {
	const before = location.hash
	location.hash = link(parts, query)
	if (location.hash === before) window.dispatchEvent(new HashChangeEvent('hashchange'))
}

/** @type {(signal: AbortSignal) => Route | null} Null if the fragment has a broken percent code. */
export function currentRoute(signal) {
	const [path, ...search] = location.hash.slice(1).split('?')
	try {
		const parts = path.split('/').filter(Boolean).map(decodeURIComponent)
		return {parts, query: new URLSearchParams(search.join('?')), signal}
	} catch (error) {
		if (error instanceof URIError) return null
		throw error
	}
}
