// One page of what was removed from a bucket, with its selection.

import {
	admin,
	badge,
	button,
	bytes,
	count,
	div,
	h,
	muted,
	plural,
	replace,
	table,
	userText,
	visible
} from '../../lib/index.js'
import {preciseTime} from './times.js'

const PAGE_SIZE = 100
const EMPTY_RESPONSES_MAX = 20

/** @type {Strings} */
const CAUSES = {
	deleted: 'Deleted',
	overwritten: 'Overwritten',
	versionDeleted: 'Version deleted',
	expired: 'Expired by a rule',
	replicated: 'Deleted by a peer',
	rewound: 'Rewound',
	metadataReplaced: 'Metadata replaced',
	deleteMarker: 'Delete marker'
}

/**
 * The gateway chooses the length of its pages, which may be empty. So a cursor here is a number of
 * rows to skip, a space, and the gateway's cursor.
 * @type {(bucket: string, query: Query, cursor: string | undefined, signal: AbortSignal) => Promise<RemovedList>}
 */
export async function readRemoved(bucket, query, cursor, signal) {
	let [skip, after] = (cursor ?? '0 ').split(' ')
	for (let responses = 1; ; responses += 1) {
		const options = {query: {...query, after: after || null}, signal}
		/** @type {RemovedList} */
		const list = await admin('GET', `/undo/${encodeURIComponent(bucket)}`, options)
		const end = Number(skip) + PAGE_SIZE
		const objects = list.objects.slice(Number(skip), end)
		if (objects.length > 0 || !list.next || responses === EMPTY_RESPONSES_MAX) {
			const next = end < list.objects.length ? `${end} ${after}` : list.next && `0 ${list.next}`
			return {bucket: list.bucket, objects, next}
		}
		skip = '0'
		after = list.next
	}
}

/** @type {(key: string, prefix: string, linkTo: (prefix: string) => string) => Child} */
function keyCell(key, prefix, linkTo) {
	// A deleted folder is not among the objects any more, so this is the way into it.
	const folder = key.slice(0, key.indexOf('/', prefix.length) + 1)
	return [
		folder && h('a', {href: linkTo(folder)}, userText(folder)),
		userText(key.slice(folder.length))
	]
}

/**
 * @param {{objects: RemovedObject[], prefix: string, pages: HTMLElement | null,
 *   linkTo: (prefix: string) => string, restore: (keys: string[]) => unknown}} options
 * @returns {HTMLElement[]}
 */
export function removedTable({objects, prefix, pages, linkTo, restore}) {
	const summary = div('row')
	const footer = div('row folder-footer', summary, pages)
	const all = h('input', {type: 'checkbox', 'aria-label': 'Select all on this page'})
	// A key's newest removal comes first, and is the one that a restore brings back.
	const boxes = new Map(
		objects
			.filter(({key, isMissing}, i) => isMissing && key !== objects[i - 1]?.key)
			.map(row => {
				const label = visible(`Select ${row.key}`)
				return [row, h('input', {type: 'checkbox', 'aria-label': label, onchange: () => update()})]
			})
	)
	const update = () => {
		const keys = [...boxes].filter(([, box]) => box.checked).map(([{key}]) => key)
		all.checked = keys.length > 0 && keys.length === boxes.size
		all.indeterminate = keys.length > 0 && !all.checked
		footer.classList.toggle('has-selection', keys.length > 0)
		const onclick = () => restore(keys)
		replace(
			summary,
			keys.length === 0
				? muted('span', `${plural(objects.length, 'removal')}${pages ? ' on this page' : ''}`)
				: [
						`${count(keys.length)} selected`,
						button('Restore selected', {kind: 'primary', small: true, onclick})
					]
		)
	}
	all.addEventListener('change', () => {
		for (const box of boxes.values()) box.checked = all.checked
		update()
	})
	update()

	/** @type {Column<RemovedObject>[]} */
	const columns = [
		[all, row => boxes.get(row)],
		[
			'Key',
			row => [keyCell(row.key, prefix, linkTo), row.isLost && [' ', badge('Data lost', 'danger')]]
		],
		['Removed', row => preciseTime(row.removedMilliseconds)],
		['How', row => CAUSES[row.cause] ?? row.cause, 'secondary'],
		['Key is now', row => (row.isMissing ? 'Missing' : 'Present'), 'secondary'],
		['Size', row => bytes(row.size), 'numeric secondary']
	]
	if (boxes.size === 0) columns.shift()
	return [table({caption: 'Removed objects', columns, rows: objects}), footer]
}
