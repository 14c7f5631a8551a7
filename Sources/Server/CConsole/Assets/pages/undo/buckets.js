// The deleted buckets that the undo history still has.

import {
	admin,
	bytes,
	count,
	div,
	emptyState,
	h,
	link,
	load,
	notice,
	pagedTable,
	pageHeader,
	replace,
	userText
} from '../../lib/index.js'
import {preciseTime, rfc3339} from './times.js'

const PAGES_MAX = 100
const BUCKETS_MAX = 10_000
/** A bucket is emptied before it is deleted, so its page starts this much earlier. */
const EMPTYING_MILLISECONDS = 3_600_000

/** @param {UndoBucket} bucket */
const deletedAt = bucket => bucket.deletedMilliseconds ?? 0

/** @param {UndoBucket} bucket */
function nameCell(bucket) {
	const since = rfc3339(deletedAt(bucket) - EMPTYING_MILLISECONDS)
	const href = link(['buckets', bucket.name, 'deleted'], {id: bucket.id, since})
	return h('a', {href}, userText(bucket.name))
}

/** @type {(main: HTMLElement, signal: AbortSignal) => void} */
export function renderBuckets(main, signal) {
	const body = div('stack')
	const crumbs = [{label: 'Buckets', href: link(['buckets'])}]
	const subtitle = 'Open a bucket to restore it with its objects.'
	replace(main, pageHeader({title: 'Deleted buckets', subtitle, crumbs}), body)
	load(body, signal, async () => {
		/** @type {UndoBucket[]} */
		const rows = []
		let after
		let pages = 0
		do {
			/** @type {{buckets: UndoBucket[], next?: string}} */
			const page = await admin('GET', '/undo', {query: {after}, signal})
			rows.push(...page.buckets.filter(deletedAt))
			after = page.next
			pages += 1
		} while (after && pages < PAGES_MAX && rows.length < BUCKETS_MAX)
		if (rows.length === 0 && !after) {
			const text = 'A deleted bucket is listed here until its undo window ends.'
			return emptyState('bucket', 'No deleted buckets', text)
		}
		return [
			after && notice('info', null, 'This list is incomplete. "dstnode undo list" shows all.'),
			pagedTable({
				caption: 'Deleted buckets',
				rows: rows.sort((a, b) => deletedAt(b) - deletedAt(a)),
				view: {filter: '', page: 0},
				text: row => `${row.name} ${row.owner}`,
				columns: [
					['Name', nameCell],
					['Owner', row => userText(row.owner), 'secondary'],
					['Deleted', row => preciseTime(deletedAt(row))],
					['Versions kept', row => count(row.versions), 'numeric secondary'],
					['Size', row => bytes(row.bytes), 'numeric']
				]
			})
		]
	})
}
