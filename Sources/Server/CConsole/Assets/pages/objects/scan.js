// Reads a listing page by page for a search, a sum or a plan, and shows how far it has come.

import {button, describeError, div, h, notice, progress, replace, visible} from '../../lib/index.js'

/** The most entries that a gateway returns for one request. */
export const SCAN_PAGE_SIZE = 1000
const PAGES_MAX = 100

export class Scan {
	/** @type {ScanState} */
	state = 'stopped'
	/** The number of entries that have been read. */
	seen = 0
	pages = 0
	/** @type {unknown} Why it has failed. */
	error
	/** @type {string | undefined} */
	#cursor
	#control = new AbortController()
	#job

	/** @param {ScanJob} job */
	constructor(job) {
		this.#job = job
	}

	/** Starts, or continues after the last page that was read. A failure becomes the state. */
	async run() {
		if (this.state === 'running' || this.state === 'done') return
		const {onchange, signal: outer} = this.#job
		this.#control = new AbortController()
		const signal = AbortSignal.any([outer, this.#control.signal])
		this.state = 'running'
		try {
			this.state = await this.#readPages(signal)
		} catch (error) {
			this.state = signal.aborted ? 'stopped' : 'failed'
			this.error = error
		}
		if (!outer.aborted) await onchange()
	}

	stop() {
		this.#control.abort()
	}

	/** @type {(signal: AbortSignal) => Promise<ScanState>} */
	async #readPages(signal) {
		const {read, take, isFull, onchange, pagesMax = PAGES_MAX} = this.#job
		for (let page = 0; page < pagesMax; page += 1) {
			await onchange()
			const {entries, next} = await read(this.#cursor, signal)
			take(entries)
			this.#cursor = next
			this.seen += entries.length
			this.pages += 1
			if (!next) return 'done'
			if (isFull?.()) return 'full'
		}
		return 'paused'
	}
}

/** @type {Strings} */
const TITLES = {
	stopped: 'Stopped before the end',
	paused: 'Paused before the end',
	full: 'The limit is reached',
	failed: 'The listing failed before the end'
}

/**
 * The progress of a scan, or why it is incomplete. It is empty once the scan is done.
 * @param {string} label Of the progress bar.
 * @returns {{element: HTMLElement, update: (scan: Scan, text: Child) => void}} The text says what
 *   has been covered.
 */
export function scanStatus(label) {
	const element = div('scan')
	const line = h('span', {role: 'status'})
	/** @type {Scan | undefined} The scan whose Stop button is shown. */
	let running
	/** @type {(scan: Scan, text: Child) => void} */
	const update = (scan, text) => {
		const {state} = scan
		if (state === 'running') {
			replace(line, text)
			// A button that is replaced between press and release loses the click.
			if (running === scan) return
			const stop = button('Stop', {small: true, onclick: () => scan.stop()})
			replace(element, div('scan-line', line, stop), progress({label}))
		} else if (state === 'done') {
			replace(element)
		} else {
			const isFailed = state === 'failed'
			const resume = button(isFailed ? 'Try again' : 'Continue', {
				small: true,
				onclick: () => void scan.run()
			})
			const cause = isFailed && `${visible(describeError(scan.error))} `
			const content = [h('p', null, cause, text), state !== 'full' && resume]
			replace(element, notice(isFailed ? 'danger' : 'warn', TITLES[state], content))
		}
		running = state === 'running' ? scan : undefined
	}
	return {element, update}
}
