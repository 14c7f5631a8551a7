// The list of uploads, which stays in a corner of every page.

import {
	button,
	bytes,
	confirmAction,
	count,
	div,
	h,
	icon,
	iconButton,
	muted,
	plural,
	progress,
	sessionSignal,
	userText,
	visible
} from '../../../lib/index.js'
import {baseName} from '../paths.js'
import {adoptUploads, queueEvents, remove, start, uploads} from './queue.js'

/** @typedef {{state: UploadState, element: HTMLElement, update: () => void}} Row */

const ROWS_MAX = 50
const DRAW_MILLISECONDS = 200
/** @type {Record<UploadState, [string, string]>} The icon and tone, in the order of the list. */
const LOOKS = {
	failed: ['error', 'danger'],
	conflict: ['alert', 'warn'],
	running: ['upload', 'info'],
	waiting: ['clock', 'neutral'],
	done: ['ok', 'ok']
}

/** @type {(...states: string[]) => Upload[]} */
const inState = (...states) => [...uploads].filter(({state}) => states.includes(state))

/** @type {(upload: Upload) => string} */
function statusOf({state, problem, transfer: {file, sent, retrying}}) {
	if (state === 'failed') return visible(problem ?? '')
	if (state === 'conflict') return 'An object of this name exists.'
	if (state !== 'running')
		return `${bytes(file.size)}, ${state === 'done' ? 'uploaded' : 'waiting'}`
	return `${bytes(sent)} of ${bytes(file.size)}${retrying > 0 ? ', interrupted; trying again' : ''}`
}

/** @type {(upload: Upload) => Row} Valid while the upload stays in its state. */
function createRow(upload) {
	const {state, transfer} = upload
	const name = baseName(transfer.key)
	const [symbol, tone] = LOOKS[state]
	const status = div('hint upload-status')
	const bar =
		state === 'running' && progress({label: visible(name), value: 0, max: transfer.file.size})
	const again = state === 'failed' ? 'Retry' : state === 'conflict' && 'Replace'
	const drop = state === 'conflict' ? 'Skip' : 'Cancel'
	const title = visible(`${transfer.bucket}/${transfer.key}`)
	const element = h(
		'li',
		{class: `tone-${tone}`},
		icon(symbol),
		div('upload-text', h('div', {class: 'upload-name', title}, userText(name)), bar, status),
		again && button(again, {small: true, name: `${again} ${name}`, onclick: () => start([upload])}),
		state !== 'done' &&
			iconButton(drop, 'close', {
				small: true,
				name: `${drop} ${name}`,
				onclick: () => remove([upload])
			})
	)
	const update = () => {
		status.textContent = statusOf(upload)
		if (bar) bar.value = transfer.sent
	}
	return {state, element, update}
}

/** @returns {string} */
function headline() {
	const [done, failed, conflicts] = ['done', 'failed', 'conflict'].map(
		state => inState(state).length
	)
	if (done === uploads.size) return `Uploaded ${plural(done, 'file')}`
	const isActive = done + failed + conflicts < uploads.size
	const parts = [
		isActive
			? `Uploading: ${count(done)} of ${count(uploads.size)} done`
			: done > 0 && `${count(done)} uploaded`,
		failed > 0 && `${count(failed)} failed`,
		conflicts > 0 && plural(conflicts, 'already exists', 'already exist')
	]
	return parts.filter(Boolean).join(', ')
}

async function close() {
	const unfinished = inState('running', 'waiting').length
	const action = () => remove([...uploads])
	if (unfinished === 0) action()
	else {
		const title = `Stop ${plural(unfinished, 'upload')}?`
		await confirmAction({
			title,
			text: 'Files that are complete stay in the bucket.',
			submit: 'Stop uploading',
			action
		})
	}
}

const heading = h('h2', {'aria-live': 'polite'})
const total = progress({label: 'All uploads', value: 0})
const list = h('ul')
const more = muted('p')
const bulk = [
	{
		state: 'failed',
		control: button('Retry all', {small: true, onclick: () => start(inState('failed'))})
	},
	{
		state: 'conflict',
		control: button('Replace all', {small: true, onclick: () => start(inState('conflict'))})
	},
	{
		state: 'conflict',
		control: button('Skip all', {small: true, onclick: () => remove(inState('conflict'))})
	}
]
const body = h(
	'div',
	{class: 'uploads-body', tabindex: 0},
	div(
		'actions',
		bulk.map(({control}) => control)
	),
	list,
	more
)
const fold = iconButton('Show or hide the list', 'chevron-down', {
	small: true,
	onclick: () => {
		body.hidden = !body.hidden
		fold.ariaExpanded = String(!body.hidden)
	}
})
fold.ariaExpanded = 'true'
const closeButton = iconButton('Close uploads', 'close', {small: true, onclick: close})
const panel = h(
	'section',
	{class: 'uploads', 'aria-label': 'Uploads'},
	h('header', null, heading, fold, closeButton),
	total,
	body
)

/** @type {Map<Upload, Row>} */
let rows = new Map()
let timer = 0

function drawRows() {
	const shown = Object.keys(LOOKS)
		.flatMap(state => inState(state))
		.slice(0, ROWS_MAX)
	rows = new Map(
		shown.map(upload => {
			const row = rows.get(upload)
			return [upload, row?.state === upload.state ? row : createRow(upload)]
		})
	)
	for (const row of rows.values()) row.update()
	const elements = [...rows.values()].map(({element}) => element)
	// Rows that stay are not moved, so that a click on one of them is not lost.
	for (const old of [...list.children]) if (!elements.some(element => element === old)) old.remove()
	for (const [index, element] of elements.entries()) {
		if (list.children[index] !== element) list.insertBefore(element, list.children[index] ?? null)
	}
	more.textContent = uploads.size > ROWS_MAX ? `and ${count(uploads.size - ROWS_MAX)} more` : ''
}

function draw() {
	clearTimeout(timer)
	timer = 0
	if (uploads.size === 0 || sessionSignal().aborted) {
		panel.remove()
		rows.clear()
		return
	}
	if (!panel.isConnected) document.body.append(panel)
	const text = headline()
	if (heading.textContent !== text) heading.textContent = text
	for (const {state, control} of bulk) control.hidden = inState(state).length < 2
	const counted = inState('running', 'waiting', 'done').map(({transfer}) => transfer)
	total.max = counted.reduce((sum, {file}) => sum + file.size, 0) || 1
	total.value = counted.reduce((sum, {sent}) => sum + sent, 0)
	total.hidden = inState('running').length === 0
	drawRows()
	if (!total.hidden) drawSoon()
}

function drawSoon() {
	if (!panel.isConnected && uploads.size > 0 && !sessionSignal().aborted) draw()
	else timer ||= setTimeout(draw, DRAW_MILLISECONDS)
}

/** Shows the uploads of the current key, including those that an expired sign-in interrupted. */
export function showUploads() {
	adoptUploads()
	queueEvents.addEventListener('change', drawSoon)
	draw()
}
