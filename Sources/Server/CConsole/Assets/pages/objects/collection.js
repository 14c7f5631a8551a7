// The rows of a search or of a sorted folder, which S3 cannot list: the console collects them.

import {count, plural} from '../../lib/index.js'
import {isShownIn, listObjects, listWithDeleted} from './listing.js'
import {Scan, SCAN_PAGE_SIZE} from './scan.js'
import {LISTED_ORDER} from './sorting.js'

const ROWS_MAX = 50_000

/** @type {(text: string) => string} macOS stores an accent as a character of its own. */
const folded = text => text.toLowerCase().normalize('NFC')

/**
 * @param {string} prefix The folder that is searched.
 * @param {string} text Without a slash it must be within one name, otherwise within the path.
 * @returns {(entry: Entry) => Entry[]} The folders on the entry's path that match and are new, then
 *   the entry if it matches.
 */
function matcher(prefix, text) {
	const wanted = folded(text)
	/** @type {string[]} The folders of the previous key. A listing never returns to an earlier one. */
	let previous = []
	return entry => {
		const path = entry.key.slice(prefix.length)
		if (wanted.includes('/')) return folded(path).includes(wanted) ? [entry] : []
		const names = path.split('/')
		const name = names.pop() ?? ''
		const firstNew = names.findIndex((folder, i) => folder !== previous[i])
		previous = names
		/** @type {Entry[]} */
		const found = []
		for (let i = firstNew; i >= 0 && i < names.length; i += 1) {
			if (!folded(names[i]).includes(wanted)) continue
			const key = `${prefix}${names.slice(0, i + 1).join('/')}/`
			found.push({key, kind: 'folder', size: 0, modified: Number.NaN, isLatest: true})
		}
		return folded(name).includes(wanted) ? [...found, entry] : found
	}
}

/**
 * @param {Folder} folder
 * @param {FolderView} view
 * @param {() => unknown} onchange
 * @param {AbortSignal} signal
 * @returns {{scan: Scan, rows: Entry[]}} The scan has not started.
 */
export function collect(folder, {search, isDeep}, onchange, signal) {
	const {bucket, prefix, withDeleted} = folder
	const scope = isDeep ? {prefix} : {prefix: prefix + search, delimiter: '/'}
	const list = withDeleted ? listWithDeleted : listObjects
	const match = matcher(prefix, search)
	/** @type {Entry[]} */
	const rows = []
	const scan = new Scan({
		read: (cursor, signal) => list({...scope, bucket, limit: SCAN_PAGE_SIZE, cursor, signal}),
		take: entries => {
			const found = isDeep ? entries.flatMap(match) : entries.filter(isShownIn(folder))
			for (const entry of found) rows.push(entry)
		},
		isFull: () => rows.length >= ROWS_MAX,
		onchange,
		signal
	})
	return {scan, rows}
}

/** @type {(scan: Scan, rows: Entry[], view: FolderView) => string} What an unfinished scan covers. */
export function coverage({state, seen}, rows, {isDeep, sort}) {
	const matches = plural(rows.length, 'match', 'matches')
	if (state === 'running')
		return isDeep
			? `${matches} in ${plural(seen, 'name')} so far.`
			: `${count(seen)} listed so far.`
	const first = `Only the first ${plural(seen, 'name')}, in alphabetical order,`
	const text = isDeep
		? `${first} were searched${sort === LISTED_ORDER ? '' : ' and sorted'}: ${matches} so far.`
		: `${first} are sorted. The rest of the folder is not shown.`
	if (state !== 'full') return text
	return `${text} Open a subfolder, or type ${isDeep ? 'more of the name' : 'how the names begin'}.`
}
