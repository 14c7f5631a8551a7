// The uploads of this tab. They continue from page to page, until the sign-in ends.

import {count, describeError, reportError, session, sessionSignal} from '../../../lib/index.js'
import {isConflict, REQUESTS_MAX, Transfer} from './transfer.js'

export const FILES_MAX = 10_000

/** @type {Set<Upload>} */
export const uploads = new Set()
/** Dispatches `change`, and `stored` with the bucket and key as its detail. */
export const queueEvents = new EventTarget()

/** @type {Set<Upload>} */
const waiting = new Set()
let runningCount = 0
let owner = ''

/** @returns {Error} */
export function tooManyFiles() {
	return new Error(
		`The console queues up to ${count(FILES_MAX)} files. Add fewer at a time, or use "aws s3 sync".`
	)
}

/** @param {Event} event */
function confirmLeaving(event) {
	event.preventDefault()
}

function advance() {
	for (const upload of waiting) {
		if (runningCount >= REQUESTS_MAX) break
		waiting.delete(upload)
		void run(upload)
	}
	if (runningCount > 0) window.addEventListener('beforeunload', confirmLeaving)
	else window.removeEventListener('beforeunload', confirmLeaving)
	queueEvents.dispatchEvent(new Event('change'))
}

/** @param {Upload} upload */
async function run(upload) {
	const {transfer} = upload
	const control = new AbortController()
	Object.assign(upload, {state: 'running', control})
	runningCount += 1
	try {
		await transfer.run(control.signal)
		upload.state = 'done'
		queueEvents.dispatchEvent(new CustomEvent('stored', {detail: transfer}))
	} catch (error) {
		upload.state = isConflict(error) ? 'conflict' : 'failed'
		upload.problem = describeError(control.signal.reason ?? error)
		if (!uploads.has(upload)) transfer.discard().catch(reportError)
	}
	runningCount -= 1
	advance()
}

/** Keeps the unfinished uploads for a retry, unless the user has signed out. */
function interrupt() {
	const reason = new DOMException(
		'The sign-in ended during the upload. Retry to continue it.',
		'AbortError'
	)
	for (const upload of waiting) Object.assign(upload, {state: 'failed', problem: reason.message})
	waiting.clear()
	for (const upload of uploads) upload.control?.abort(reason)
	if (sessionSignal().reason.message === 'signed-out') uploads.clear()
}

/** Binds the queue to the current sign-in. Another key's uploads are forgotten. */
export function adoptUploads() {
	const {accessKey} = session()
	if (accessKey !== owner) uploads.clear()
	owner = accessKey
	sessionSignal().addEventListener('abort', interrupt)
}

/** @type {(folder: Folder, sources: UploadSource[]) => void} */
export function enqueue({bucket, prefix}, sources) {
	const finished = [...uploads].filter(({state}) => state === 'done')
	if (uploads.size - finished.length + sources.length > FILES_MAX) throw tooManyFiles()
	if (runningCount === 0 || uploads.size + sources.length > FILES_MAX) {
		for (const upload of finished) uploads.delete(upload)
	}
	/** @type {Upload[]} */
	const added = sources.map(({path, file}) => ({
		transfer: new Transfer(bucket, prefix + path, file),
		state: 'waiting'
	}))
	for (const upload of added) uploads.add(upload)
	start(added)
}

/**
 * Starts new uploads, retries failed ones, and lets those with a conflict replace the object.
 * @param {Upload[]} chosen
 */
export function start(chosen) {
	for (const upload of chosen) {
		if (upload.state === 'running' || upload.state === 'done' || !uploads.has(upload)) continue
		if (upload.state === 'conflict') upload.transfer.replaces = true
		upload.state = 'waiting'
		waiting.add(upload)
	}
	advance()
}

/**
 * Takes uploads off the list. Unfinished ones are cancelled and their parts removed.
 * @param {Upload[]} chosen
 */
export function remove(chosen) {
	for (const upload of chosen) {
		uploads.delete(upload)
		waiting.delete(upload)
		if (upload.state === 'running') upload.control?.abort()
		else upload.transfer.discard().catch(reportError)
	}
	advance()
}
