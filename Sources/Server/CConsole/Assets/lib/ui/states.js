// The loading, empty and error states of a view.

import {div, h, p, replace, span, visible} from '../dom.js'
import {ApiError, isAbort, messageOf} from '../errors.js'
import {icon} from '../icons.js'
import {button, reportError} from './controls.js'

/** @type {Record<string, [string, string]>} The icon and title, by error code. */
const HEADLINES = {
	AccessDenied: ['lock', 'Access denied'],
	NetworkError: ['alert', 'No connection'],
	NoSuchBucket: ['search', 'Bucket not found'],
	NoSuchKey: ['search', 'Object not found'],
	NotFound: ['search', 'Not found'],
	ServiceUnavailable: ['alert', 'The cluster is unavailable'],
	Timeout: ['clock', 'No response']
}

/** @type {(icon: string, title: Child, text?: Child, action?: Child) => HTMLElement} */
export function emptyState(name, title, text, action) {
	return div(
		'state',
		div('state-icon', icon(name)),
		h('p', {class: 'state-title'}, title),
		text && div('state-text', text),
		action && div('actions', action)
	)
}

/** @type {(error: unknown, retry?: () => unknown) => HTMLElement} */
export function errorState(error, retry) {
	const known = error instanceof ApiError ? error : undefined
	const [name, title] = HEADLINES[known?.code ?? ''] ?? ['error', 'This could not be loaded']
	const element = emptyState(
		name,
		title,
		[p(visible(messageOf(error))), known?.remedy && p(known.remedy)],
		retry && button('Try again', {icon: 'refresh', onclick: () => retry()})
	)
	element.classList.add('tone-danger')
	element.setAttribute('role', 'alert')
	return element
}

/** @returns {HTMLElement} */
export function loadingState() {
	const bars = [1, 2, 3, 4].map(() => div('skeleton'))
	return h('div', {class: 'loading', role: 'status'}, span('sr-only', 'Loading'), bars)
}

/**
 * Fills a container: first with the loading state, then with the result or the error.
 * @param {Element} container
 * @param {AbortSignal} signal
 * @param {() => Promise<Child>} produce
 * @returns {() => Promise<void>} Loads again. The old content stays until the new has arrived.
 */
export function load(container, signal, produce) {
	let latest = 0
	const reload = async () => {
		latest += 1
		const attempt = latest
		/** @type {Child} */
		let content
		try {
			content = await produce()
		} catch (error) {
			if (isAbort(error)) return
			content = errorState(error, reload)
		}
		if (!signal.aborted && attempt === latest) replace(container, content)
	}
	replace(container, loadingState())
	void reload()
	return reload
}

/**
 * Runs `step` now, and again that long after each run, while the tab is visible. Of consecutive
 * errors, the first is reported.
 * @type {(signal: AbortSignal, milliseconds: number, step: () => unknown) => void}
 */
export function poll(signal, milliseconds, step) {
	let isFailing = false
	let isFirst = true
	const run = async () => {
		if (signal.aborted) return
		if (isFirst || !document.hidden) {
			isFirst = false
			try {
				await step()
				isFailing = false
			} catch (error) {
				if (!isFailing && !signal.aborted) reportError(error)
				isFailing = true
			}
		}
		setTimeout(run, milliseconds)
	}
	void run()
}
