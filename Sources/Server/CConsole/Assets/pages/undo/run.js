// The dialog of a restore or a rewind: its plan, the confirmation, the progress and the result.

import {
	admin,
	ApiError,
	button,
	bytes,
	count,
	describeError,
	dialog,
	div,
	facts,
	field,
	form,
	h,
	hasCode,
	isAbort,
	messageOf,
	notice,
	plural,
	progress,
	replace,
	serverNow,
	toast,
	userText,
	visible,
	withCommands
} from '../../lib/index.js'
import {addPage, changeCount, planView, resultView} from './report.js'
import {preciseTime, timeInput, timeOf} from './times.js'

/** @typedef {{tell: (text: string) => void, signal: AbortSignal}} Watcher */

const OUTAGE_MILLISECONDS = 60_000
const RETRY_MILLISECONDS = 1000
const REWIND_DEFAULT_MILLISECONDS = 10 * 60_000
const TRANSIENT = [0, 429, 500, 502, 503, 504]

/** @param {unknown} error The refusal has no code of its own. */
const isIncomplete = error =>
	hasCode(error, 'InvalidRequest') && error.message.includes('--accept-incomplete')

/**
 * Repeats the request during an outage, which the gateway allows for every page.
 * @type {(job: UndoJob, dryRun: boolean, cursor: string | undefined, watcher: Watcher) => Promise<UndoPage>}
 */
async function requestPage({verb, bucket, ...request}, dryRun, cursor, {tell, signal}) {
	const path = `/undo/${encodeURIComponent(bucket.name)}/${verb}`
	const body = {...request, id: bucket.id, dryRun, cursor}
	let deadline
	for (;;) {
		try {
			return await admin('POST', path, {body, signal})
		} catch (error) {
			deadline ??= Date.now() + OUTAGE_MILLISECONDS
			const isTransient = error instanceof ApiError && TRANSIENT.includes(error.status)
			if (!cursor || !isTransient || Date.now() > deadline) throw error
			tell(`Retrying: ${messageOf(error)}`)
			await new Promise(resolve => setTimeout(resolve, RETRY_MILLISECONDS))
		}
	}
}

/** @type {(error: unknown) => HTMLElement} */
function refusal(error) {
	// The usual remedy, another name, is not a choice here.
	const text = hasCode(error, 'BucketAlreadyExists')
		? `${error.message} To copy the objects, use \`dstnode undo\`.`
		: describeError(error)
	return notice('danger', null, withCommands(text))
}

/** @type {(job: UndoJob, time?: string) => HTMLElement} */
function scope({verb, bucket, prefix, keys}, time) {
	const all = prefix ? ['All that begin with ', userText(prefix)] : 'All'
	const label = verb === 'rewind' ? 'Rewind to' : 'Removed since'
	const instant = Date.parse(time ?? '')
	return facts([
		['Bucket', userText(bucket.name)],
		['Keys', keys ? `${count(keys.length)} selected` : all],
		instant > 0 && [label, `${preciseTime(instant)} (${time})`]
	])
}

/** @type {(total: UndoPage) => string} */
function outcome({failed, undecided, isIncomplete}) {
	if (failed > 0) return 'has not finished. Remove the causes below, then run it again.'
	return undecided > 0 || isIncomplete ? 'has ended, but the history is incomplete.' : 'is done.'
}

/**
 * Closing the dialog stops the work after the page that is in flight.
 * @param {UndoJob} job A rewind first asks for its time, and suggests `job.time` if that is set.
 * @returns {Promise<boolean>} When the dialog closes: whether anything may have changed.
 */
export function undoDialog(job) {
	const {verb} = job
	const title = verb === 'rewind' ? 'Rewind' : 'Restore'
	const control = new AbortController()
	const status = h('p', {role: 'status'})
	const body = h('div', {class: 'stack undo-step', tabindex: -1})
	/** @param {string} text */
	const tell = text => replace(status, visible(text))
	const watcher = {tell, signal: control.signal}
	let hasStarted = false
	let isRunning = false

	/** @type {(text: string, ...children: Child[]) => void} */
	const show = (text, ...children) => {
		tell(text)
		replace(body, children)
		// Not on a button, so that a second Enter cannot confirm an unread plan.
		body.focus({preventScroll: true})
	}
	/** @param {string} label */
	const closer = label => button(label, {onclick: () => opened.close()})
	/** @type {(...buttons: Child[]) => HTMLElement} */
	const footer = (...buttons) => div('row form-actions', buttons)
	const back = verb === 'rewind' && button('Change the time', {onclick: () => askTime()})

	const askTime = () => {
		const input = timeInput(Date.parse(job.time) || serverNow() - REWIND_DEFAULT_MILLISECONDS)
		const onsubmit = () => showPlan({time: timeOf(input), acceptIncomplete: undefined})
		const options = {submit: 'Show plan', onsubmit, actions: closer('Cancel')}
		show(
			'Objects become what they were at that time. Those that were created since are deleted.',
			form(options, scope(job), field('Rewind to', input, 'In this browser’s time zone.'))
		)
		input.focus()
	}

	/** @param {Partial<UndoJob>} [change] */
	const showPlan = async change => {
		Object.assign(job, change)
		show('Planning…', progress({label: 'Planning'}), footer(closer('Cancel')))
		let plan
		try {
			do {
				plan = addPage(plan, await requestPage(job, true, plan?.next, watcher))
				tell(`Planning: ${plural(changeCount(plan), 'object')} so far.`)
			} while (plan.next)
		} catch (error) {
			if (isAbort(error)) return
			const again = isIncomplete(error)
				? button('Accept the incomplete history', {
						onclick: () => showPlan({acceptIncomplete: true})
					})
				: button('Try again', {onclick: () => showPlan()})
			show('Nothing was changed.', refusal(error), footer(again, back, closer('Cancel')))
			return
		}
		const ready = plan
		// A deleted bucket returns even without objects, and an interrupted run must be ended.
		const hasWork =
			changeCount(plan) > 0 || plan.bucket.deletedMilliseconds || plan.bucket.unfinished
		const kind = verb === 'rewind' ? 'danger' : 'primary'
		const confirm = hasWork ? button(title, {kind, onclick: () => run(ready)}) : null
		show(
			'This is the plan. Nothing has changed yet.',
			scope(job, plan.time),
			planView(plan),
			footer(confirm, back, closer('Cancel'))
		)
	}

	/** @type {(plan: UndoPage, total?: UndoPage) => Promise<void>} `total` continues after an error. */
	const run = async (plan, total) => {
		const bar = progress({label: `${title} progress`, value: 0, max: changeCount(plan)})
		hasStarted = true
		isRunning = true
		show(
			'',
			bar,
			h('p', {class: 'hint'}, 'Keep this dialog open until the end.'),
			footer(closer('Stop'))
		)
		try {
			do {
				bar.value = total ? changeCount(total) : 0
				const objects = `${count(total ? changeCount(total) : 0)} of ${plural(changeCount(plan), 'object')}`
				tell(`${objects}, ${bytes(total?.bytes ?? 0)} of ${bytes(plan.bytes)}.`)
				total = addPage(total, await requestPage(job, false, total?.next ?? plan.start, watcher))
			} while (total.next)
			show(`The ${verb} ${outcome(total)}`, resultView(total), footer(closer('Dismiss')))
		} catch (error) {
			if (isAbort(error)) return
			show(
				`The ${verb} has not finished. The failed request may have changed further objects.`,
				refusal(error),
				total && resultView(total),
				footer(
					button('Continue', {kind: 'primary', onclick: () => run(plan, total)}),
					closer('Cancel')
				)
			)
		} finally {
			isRunning = false
		}
	}

	const opened = dialog({title, wide: true}, status, body)
	if (verb === 'rewind') askTime()
	else void showPlan()
	return new Promise(resolve => {
		opened.element.addEventListener('close', () => {
			if (isRunning)
				toast(`The ${verb} was stopped and has not finished. Run it again to continue.`, 'danger')
			control.abort()
			resolve(hasStarted)
		})
	})
}
