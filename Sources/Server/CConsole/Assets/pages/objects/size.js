// Adds up the objects under a folder.

import {
	bytes,
	count,
	dialog,
	div,
	facts,
	muted,
	plural,
	replace,
	userText
} from '../../lib/index.js'
import {listAllVersions, listObjects} from './listing.js'
import {Scan, SCAN_PAGE_SIZE, scanStatus} from './scan.js'

/** A sum holds no entries, so it may go further than a search. */
const PAGES_MAX = 1000

/** @type {(size: number) => string} */
export const exactBytes = size =>
	size < 1024 ? plural(size, 'byte') : `${bytes(size)} (${plural(size, 'byte')})`

/** @param {Folder} folder With `withDeleted`, older versions are added up too. */
export function showSize({bucket, prefix, withDeleted}) {
	const [current, older] = [0, 1].map(() => ({count: 0, size: 0}))
	const closed = new AbortController()
	const status = scanStatus('Adding up')
	const result = div('stack')
	const list = withDeleted ? listAllVersions : listObjects
	const draw = () => {
		const isDone = scan.state === 'done'
		const listed = plural(scan.seen, 'entry', 'entries')
		status.update(scan, `${listed} listed so far.`)
		const bound = isDone ? '' : 'At least '
		replace(
			result,
			scan.pages > 0 &&
				facts([
					['Size', bound + exactBytes(current.size)],
					['Objects', bound + count(current.count)],
					withDeleted && ['Size of older versions', bound + exactBytes(older.size)],
					withDeleted && ['Older versions', bound + count(older.count)]
				])
		)
	}
	const scan = new Scan({
		read: (cursor, signal) => list({bucket, prefix, limit: SCAN_PAGE_SIZE, cursor, signal}),
		take: entries => {
			for (const {kind, isLatest, size} of entries) {
				if (kind !== 'object') continue
				const total = isLatest ? current : older
				total.count += 1
				total.size += size
			}
		},
		pagesMax: PAGES_MAX,
		onchange: draw,
		signal: closed.signal
	})
	const omitted = withDeleted ? 'Unfinished uploads' : 'Older versions and unfinished uploads'
	dialog(
		{title: ['Size of ', userText(prefix || bucket)], onclose: () => closed.abort()},
		result,
		status.element,
		muted('p', `Subfolders are included. ${omitted} are not.`)
	)
	void scan.run()
}
