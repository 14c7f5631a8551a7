// One page of a folder, with its selection and the actions on its rows.

import {
	badge,
	button,
	bytes,
	count,
	dateTime,
	div,
	h,
	icon,
	muted,
	plural,
	replace,
	rowAction,
	table,
	userText,
	visible
} from '../../lib/index.js'
import {confirmDelete} from './delete.js'
import {download, share} from './links.js'
import {folderLink, objectLink} from './paths.js'
import {confirmRestoreDeleted} from './restore.js'
import {showSize} from './size.js'
import {sortHeading} from './sorting.js'
import {downloadZip} from './zip/download.js'

/** @typedef {Entry & {may: {read: boolean, remove: boolean}}} Row */
/** @typedef {{allows: (row: Row) => boolean, run: (rows: Row[]) => unknown}} Action */
/** @typedef {Record<'restore' | 'download' | 'remove', Action>} Actions */

const IMAGE_NAME = /\.(avif|bmp|gif|jpe?g|png|svg|webp)$/i

/** @type {(entry: Row) => string} An object that ends with a slash has its folder's key. */
const idOf = ({kind, key}) => `${kind} ${key}`

/** @type {(folder: Folder, entry: Row) => string} */
const nameOf = ({prefix}, {key}) => key.slice(prefix.length) || '(folder object)'

/** @type {(folder: Folder, entry: Row) => HTMLElement} */
function nameCell(folder, entry) {
	const {kind, key} = entry
	const href =
		kind === 'folder' ? folderLink({...folder, prefix: key}) : objectLink({...folder, key})
	const symbol = kind === 'folder' ? 'folder' : IMAGE_NAME.test(key) ? 'image' : 'file'
	return div(
		`entry is-${kind}`,
		icon(symbol),
		h('a', {href}, userText(nameOf(folder, entry))),
		kind === 'marker' && badge('Deleted', 'warn')
	)
}

/**
 * What can be done with one row or several.
 * @type {(page: FolderPage, reload: Reload) => Actions}
 */
function actionsOf(page, reload) {
	const folder = page.folder()
	/** @type {(rows: Row[]) => Row[]} */
	const existing = rows => rows.filter(({kind}) => kind !== 'marker')
	/** @type {(rows: Row[], change: Promise<boolean>) => Promise<void>} */
	const apply = async (rows, change) => {
		if (await change) for (const row of rows) page.selected.delete(idOf(row))
		// A change that failed or was cancelled may have reached some objects.
		await reload()
	}
	return {
		restore: {
			allows: ({kind}) => kind !== 'object' && !!folder.withDeleted && page.may.restore,
			run: rows => {
				const deleted = rows.filter(({kind}) => kind !== 'object')
				return apply(rows, confirmRestoreDeleted(folder.bucket, deleted))
			}
		},
		download: {
			allows: ({kind, may}) => kind !== 'marker' && may.read,
			run: rows =>
				rows.length === 1 && rows[0].kind === 'object'
					? download({bucket: folder.bucket, key: rows[0].key})
					: downloadZip(folder, existing(rows))
		},
		remove: {
			allows: ({kind, may}) => kind !== 'marker' && may.remove,
			run: async rows =>
				apply(rows, confirmDelete(folder.bucket, existing(rows), await page.versioning))
		}
	}
}

/** @type {(page: FolderPage, entry: Row, actions: Actions) => HTMLElement} */
function rowActions(page, entry, {restore, download, remove}) {
	const folder = page.folder()
	const {kind, key} = entry
	/** @type {(label: string, icon: string, onclick: () => unknown) => HTMLElement} */
	const action = (label, icon, onclick) => rowAction(label, icon, nameOf(folder, entry), onclick)
	return div(
		'actions',
		restore.allows(entry) && action('Restore', 'history', () => restore.run([entry])),
		download.allows(entry) && action('Download', 'download', () => download.run([entry])),
		kind === 'folder' && action('Size of', 'sum', () => showSize({...folder, prefix: key})),
		kind === 'object' &&
			entry.may.read &&
			action('Share', 'link', () => share({bucket: folder.bucket, key})),
		remove.allows(entry) && action('Delete', 'trash', () => remove.run([entry]))
	)
}

/** @type {(chosen: Row[], actions: Actions) => Child} */
function selectionActions(chosen, {restore, download, remove}) {
	/** @type {(label: string, action: Action, kind?: 'danger') => Child} */
	const offer = (label, {allows, run}, kind) =>
		chosen.some(allows) && button(label, {kind, small: true, onclick: () => run(chosen)})
	return [
		`${count(chosen.length)} selected`,
		offer('Download selected', download),
		offer('Restore selected', restore),
		offer('Delete selected', remove, 'danger')
	]
}

/**
 * @param {FolderPage} page
 * @param {{entries: Row[], pages: HTMLElement | null, total?: number, reload: Reload}} options
 *   `total` counts the rows of all pages, if they are known.
 * @returns {HTMLElement[]}
 */
export function folderTable(page, {entries, pages, total, reload}) {
	const {selected, view} = page
	const folder = page.folder()
	const actions = actionsOf(page, reload)
	const summary = div('row')
	const footer = div('row folder-footer', summary, pages)
	const all = h('input', {type: 'checkbox', 'aria-label': 'Select all on this page'})
	const selectable = entries.filter(row => Object.values(actions).some(({allows}) => allows(row)))
	const boxes = new Map(
		selectable.map(entry => {
			const box = h('input', {
				type: 'checkbox',
				'aria-label': visible(`Select ${nameOf(folder, entry)}`)
			})
			box.addEventListener('change', () => select([entry], box.checked))
			return [entry, box]
		})
	)
	const extent = pages ? ` on this page${total ? `, of ${count(total)}` : ''}` : ''
	/** @type {(changed: Row[], isOn: boolean) => void} */
	const select = (changed, isOn) => {
		for (const entry of changed) selected[isOn ? 'add' : 'delete'](idOf(entry))
		for (const [entry, box] of boxes) box.checked = selected.has(idOf(entry))
		const chosen = selectable.filter(entry => selected.has(idOf(entry)))
		all.checked = chosen.length > 0 && chosen.length === selectable.length
		all.indeterminate = chosen.length > 0 && !all.checked
		footer.classList.toggle('has-selection', chosen.length > 0)
		replace(
			summary,
			chosen.length === 0
				? muted('span', plural(entries.length, 'item') + extent)
				: selectionActions(chosen, actions)
		)
	}
	all.addEventListener('change', () => select(selectable, all.checked))
	select([], false)

	/** @param {'name' | 'size' | 'modified'} field */
	const heading = field => sortHeading(field, view.sort, sort => page.show({sort}))
	/** @type {Column<Row>[]} */
	const columns = [
		[all, entry => boxes.get(entry)],
		[heading('name'), entry => nameCell(folder, entry)],
		[heading('size'), ({kind, size}) => kind === 'object' && bytes(size), 'numeric'],
		[
			heading('modified'),
			({kind, modified}) => kind !== 'folder' && dateTime(modified),
			'numeric secondary'
		],
		['', entry => rowActions(page, entry, actions), 'secondary']
	]
	if (selectable.length === 0) columns.shift()
	const frame = table({caption: 'Objects', columns, rows: entries})
	const sorter = frame.querySelector('[data-order]')
	sorter?.parentElement?.setAttribute('aria-sort', sorter.getAttribute('data-order') ?? 'none')
	return [frame, footer]
}
