// The plan and the result of a restore or a rewind.

import {
	bytes,
	count,
	div,
	facts,
	h,
	muted,
	notice,
	p,
	plural,
	userText,
	visible,
	withCommands
} from '../../lib/index.js'

const EXAMPLES_MAX = 20
const CHANGES_SHOWN = 8
const TOTALS = /** @type {const} */ ([
	'restored',
	'replaced',
	'deleted',
	'bytes',
	'copiedBytes',
	'undecided',
	'failed'
])

/** @param {UndoPage} page */
export const changeCount = page => page.restored + page.replaced + page.deleted

/** @type {(total: UndoPage | undefined, page: UndoPage) => UndoPage} Keeps only a few examples. */
export function addPage(total, page) {
	if (!total) return page
	const sum = {
		...page,
		changes: [...total.changes, ...page.changes].slice(0, EXAMPLES_MAX),
		failures: [...total.failures, ...page.failures].slice(0, EXAMPLES_MAX),
		notes: [...new Set([...total.notes, ...page.notes])],
		isIncomplete: total.isIncomplete || page.isIncomplete
	}
	for (const name of TOTALS) sum[name] += total[name]
	return sum
}

/** @type {(items: Child[], total: number) => HTMLElement} */
const examples = (items, total) =>
	h(
		'ul',
		{class: 'prose'},
		items.map(item => h('li', null, item)),
		total > items.length && h('li', null, `and ${count(total - items.length)} more`)
	)

/** @type {(page: UndoPage, labels: string[]) => HTMLElement} */
function totals(page, labels) {
	if (changeCount(page) === 0) return muted('p', labels[3])
	const copied = page.copiedBytes > 0 ? `, ${bytes(page.copiedBytes)} of it copied` : ''
	return facts([
		page.restored > 0 && [labels[0], plural(page.restored, 'object')],
		page.replaced > 0 && [labels[1], plural(page.replaced, 'object')],
		page.deleted > 0 && [labels[2], plural(page.deleted, 'object')],
		page.bytes > 0 && ['Size', bytes(page.bytes) + copied]
	])
}

/** @type {(page: UndoPage) => Child} */
function problems({failed, failures, undecided, isIncomplete, notes}) {
	const reasons = failures.map(({key, reason}) => [userText(key), `: ${visible(reason)}`])
	const unknown = 'The history does not reach back far enough to tell what they were.'
	const dropped = 'Objects that were deleted before it begins cannot be restored.'
	return [
		failed > 0 &&
			notice('danger', `${plural(failed, 'key')} cannot be changed`, examples(reasons, failed)),
		undecided > 0 && notice('warn', `${plural(undecided, 'object')} left unchanged`, unknown),
		isIncomplete && notice('warn', 'The history is incomplete', dropped),
		notes.length > 0 &&
			notice(
				'info',
				null,
				notes.map(note => p(withCommands(note)))
			)
	]
}

/** @type {(plan: UndoPage) => Child} */
export function planView(plan) {
	const changes = plan.changes
		.slice(0, CHANGES_SHOWN)
		.map(({key, action}) => [muted('span', action), ' ', userText(key)])
	return [
		totals(plan, ['To restore', 'To replace', 'To delete', 'There are no objects to change.']),
		changes.length > 0 && div('doomed', examples(changes, changeCount(plan))),
		problems(plan)
	]
}

/** @type {(total: UndoPage) => Child} */
export const resultView = total => [
	totals(total, ['Restored', 'Replaced', 'Deleted', 'No objects were changed.']),
	problems(total)
]
