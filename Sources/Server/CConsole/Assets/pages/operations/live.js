// A view that follows one route of the admin API.

import {admin, div, errorState, h, isAbort, loadingState, poll, replace} from '../../lib/index.js'

const POLL_MILLISECONDS = 3000

/**
 * Polls `path`, and shows the response or the error. A view that has not changed is left alone, and
 * one that has keeps the keyboard focus.
 * @param {AbortSignal} signal
 * @param {string} path
 * @param {(response: any) => Child} view
 * @returns {{element: HTMLElement, refresh: Reload}}
 */
export function live(signal, path, view) {
	const element = div('stack', loadingState())
	let shown = ''
	let latest = 0
	const refresh = async () => {
		latest += 1
		const attempt = latest
		const next = h('div')
		try {
			replace(next, view(await admin('GET', path, {signal})))
		} catch (error) {
			if (isAbort(error)) return
			replace(next, errorState(error, refresh))
		}
		if (attempt !== latest || next.textContent === shown) return
		shown = next.textContent
		replace(element, ...next.childNodes)
	}
	poll(signal, POLL_MILLISECONDS, refresh)
	return {element, refresh}
}
