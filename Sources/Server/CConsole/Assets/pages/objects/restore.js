// Restores deleted objects and folders of a versioned bucket, by removing their delete markers.

import {
	childText,
	count,
	dateTime,
	div,
	facts,
	field,
	formDialog,
	h,
	notice,
	p,
	plural,
	replace,
	select,
	serverNow,
	toast
} from '../../lib/index.js'
import {deleteBatch, nameList, refusal} from './delete.js'
import {listAllVersions, listSelection} from './listing.js'
import {Scan, SCAN_PAGE_SIZE, scanStatus} from './scan.js'

/** @typedef {{key: string, markers: Entry[], deleted: number}} Deletion */

const BATCH_SIZE = 1000
const MARKERS_MAX = 100_000
const HOUR = 3_600_000
/** @type {Record<string, [label: string, milliseconds: number]>} */
const PERIODS = {
	any: ['At any time', Infinity],
	hour: ['In the last hour', HOUR],
	day: ['In the last 24 hours', 24 * HOUR],
	week: ['In the last 7 days', 7 * 24 * HOUR],
	month: ['In the last 30 days', 30 * 24 * HOUR]
}

/** Finds the keys whose newest object is hidden by one or more delete markers. */
class Deletions {
	/** @type {Map<string, Deletion>} */
	found = new Map()
	markerCount = 0
	/**
	 * Keys with a marker whose ID is `null`. An upload to a bucket with suspended versioning takes
	 * over that ID, so removing such a marker could delete a new object.
	 * @type {Set<string>}
	 */
	unsafe = new Set()
	/** @type {Entry[]} The markers at the top of the key that is being read. */
	#markers = []

	/** @param {Entry} entry In the order of a listing: by key, newest first. */
	add(entry) {
		const {key, kind, isLatest} = entry
		if (isLatest || key !== this.#markers[0]?.key) this.#markers = []
		const markers = this.#markers
		if (kind === 'marker') {
			if (isLatest || markers.length > 0) markers.push(entry)
			return
		}
		this.#markers = []
		if (markers.length === 0 || this.found.has(key)) return
		if (markers.some(({version}) => !version || version === 'null')) this.unsafe.add(key)
		else this.found.set(key, {key, markers, deleted: markers[markers.length - 1].modified})
		this.markerCount += markers.length
	}
}

/**
 * Removes the markers of one batch, and forgets the deletions that are undone.
 * @type {(bucket: string, batch: Deletion[], found: Map<string, Deletion>) => Promise<void>}
 */
async function undelete(bucket, batch, found) {
	const markers = batch.flatMap(deletion => deletion.markers)
	const errors = []
	for (let start = 0; start < markers.length; start += BATCH_SIZE)
		errors.push(...(await deleteBatch(bucket, markers.slice(start, start + BATCH_SIZE))))
	const refused = new Map(errors.map(error => [childText(error, 'Key'), error]))
	for (const {key} of batch) if (!refused.has(key)) found.delete(key)
	if (refused.size > 0) throw refusal([...refused.values()], 'restored')
}

/** @type {(chosen: Deletion[], unsafe: Set<string>, isDone: boolean) => Child} */
function planView(chosen, unsafe, isDone) {
	const times = chosen.map(({deleted}) => deleted).sort((left, right) => left - right)
	return [
		chosen.length > 0
			? facts([
					['To restore', plural(chosen.length, 'object')],
					['First deleted', dateTime(times[0])],
					['Last deleted', dateTime(times[times.length - 1])]
				])
			: isDone && p('No deleted object here has a version to restore from this period.'),
		unsafe.size > 0 &&
			notice(
				'warn',
				`${plural(unsafe.size, 'object')} will stay deleted`,
				p('Versioning was suspended when these were deleted. Open each and restore a version.'),
				nameList([...unsafe])
			)
	]
}

/**
 * Closing the dialog stops the work after the batch that is in flight.
 * @param {string} bucket
 * @param {Selected[]} entries Deleted objects, and folders with all that they contain.
 * @returns {Promise<boolean>}
 */
export async function confirmRestoreDeleted(bucket, entries) {
	const deletions = new Deletions()
	const closed = new AbortController()
	const status = scanStatus('Looking for deleted objects')
	const plan = div('stack')
	const outcome = h('p', {role: 'status'})
	const period = select(Object.fromEntries(Object.entries(PERIODS).map(([id, [l]]) => [id, l])))
	const now = serverNow()
	const chosen = () =>
		[...deletions.found.values()].filter(({deleted}) => now - deleted <= PERIODS[period.value][1])
	const draw = () => {
		const rest = scan.state === 'running' ? '' : ' Deleted objects after those are not restored.'
		status.update(scan, `${plural(scan.seen, 'version')} listed so far.${rest}`)
		replace(plan, planView(chosen(), deletions.unsafe, scan.state === 'done'))
	}
	const scan = new Scan({
		read: listSelection(entries, listAllVersions, {bucket, limit: SCAN_PAGE_SIZE}),
		take: versions => {
			for (const version of versions) deletions.add(version)
		},
		isFull: () => deletions.markerCount >= MARKERS_MAX,
		onchange: draw,
		signal: closed.signal
	})
	period.addEventListener('change', draw)
	let restored = 0
	const onsubmit = async () => {
		if (scan.state === 'running') throw new Error('Wait until the listing ends, or stop it.')
		const [all, isComplete] = [chosen(), scan.state === 'done' && deletions.unsafe.size === 0]
		if (all.length === 0) throw new Error('There is nothing to restore.')
		let start = 0
		for (; start < all.length && outcome.isConnected; start += BATCH_SIZE) {
			const batch = all.slice(start, start + BATCH_SIZE)
			try {
				await undelete(bucket, batch, deletions.found)
			} finally {
				restored += batch.filter(({key}) => !deletions.found.has(key)).length
				outcome.textContent = `${count(restored)} restored so far.`
				draw()
			}
		}
		const done = plural(restored, 'object')
		if (start < all.length) toast(`Stopped after restoring ${done}.`, 'warn')
		else if (isComplete) toast(`Restored ${done}.`)
		else toast(`Restored ${done}. Others may still be deleted.`, 'warn')
	}
	const submitted = formDialog(
		{title: 'Restore deleted objects?', submit: 'Restore', onsubmit},
		p('Each deleted object gets its newest version back. Objects that exist are not changed.'),
		nameList(entries.map(({key}) => key || bucket)),
		field('Deleted', period),
		plan,
		status.element,
		outcome
	)
	void scan.run()
	return submitted.finally(() => closed.abort())
}
