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

/** @typedef {Entry & {may: {read: boolean, remove: boolean}}} Row */

const IMAGE_NAME = /\.(avif|bmp|gif|jpe?g|png|svg|webp)$/i

/** @type {(entry: Row) => string} An object that ends with a slash has its folder's key. */
const idOf = ({kind, key}) => `${kind} ${key}`

/** @type {(folder: Folder, entry: Row) => string} */
const nameOf = ({prefix}, {key}) => key.slice(prefix.length) || '(folder object)'

/** @type {(folder: Folder, entry: Row) => HTMLElement} */
function nameCell(folder, entry) {
	const {bucket} = folder
	const {kind, key} = entry
	const href = kind === 'folder' ? folderLink(bucket, key) : objectLink({bucket, key})
	const symbol = kind === 'folder' ? 'folder' : IMAGE_NAME.test(key) ? 'image' : 'file'
	return div(
		`entry is-${kind}`,
		icon(symbol),
		h('a', {href}, userText(nameOf(folder, entry))),
		kind === 'marker' && badge('Deleted', 'warn')
	)
}

/**
 * @param {Folder} folder
 * @param {Row} entry
 * @param {(entries: Row[]) => Promise<void>} remove
 * @returns {HTMLElement | null}
 */
function rowActions(folder, entry, remove) {
	if (entry.kind === 'marker') return null
	const address = {bucket: folder.bucket, key: entry.key}
	/** @type {(label: string, icon: string, onclick: () => unknown) => HTMLElement} */
	const action = (label, icon, onclick) => rowAction(label, icon, nameOf(folder, entry), onclick)
	return div(
		'actions',
		entry.kind === 'object' &&
			entry.may.read && [
				action('Download', 'download', () => download(address)),
				action('Share', 'link', () => share(address))
			],
		entry.may.remove && action('Delete', 'trash', () => remove([entry]))
	)
}

/**
 * @param {{folder: Folder, entries: Row[], selected: Set<string>, pages: HTMLElement | null,
 *   versioning: Promise<Versioning>, reload: Reload}} options
 *   `selected` outlives the table, so that a refresh keeps the selection.
 * @returns {HTMLElement[]}
 */
export function folderTable({folder, entries, selected, pages, versioning, reload}) {
	/** @param {Row[]} doomed */
	const remove = async doomed => {
		const isDone = await confirmDelete(folder.bucket, doomed, await versioning)
		if (isDone) for (const entry of doomed) selected.delete(idOf(entry))
		// A deletion that failed or was cancelled may have removed some objects.
		await reload()
	}
	const summary = div('row')
	const footer = div('row folder-footer', summary, pages)
	const all = h('input', {type: 'checkbox', 'aria-label': 'Select all on this page'})
	const selectable = entries.filter(({kind, may}) => kind !== 'marker' && may.remove)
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
	/** @type {(changed: Row[], isOn: boolean) => void} */
	const select = (changed, isOn) => {
		for (const entry of changed) selected[isOn ? 'add' : 'delete'](idOf(entry))
		for (const [entry, box] of boxes) box.checked = selected.has(idOf(entry))
		const chosen = selectable.filter(entry => selected.has(idOf(entry)))
		all.checked = chosen.length > 0 && chosen.length === selectable.length
		all.indeterminate = chosen.length > 0 && !all.checked
		footer.classList.toggle('has-selection', chosen.length > 0)
		const onclick = () => remove(chosen)
		replace(
			summary,
			chosen.length === 0
				? muted('span', `${plural(entries.length, 'item')}${pages ? ' on this page' : ''}`)
				: [
						`${count(chosen.length)} selected`,
						button('Delete selected', {kind: 'danger', small: true, onclick})
					]
		)
	}
	all.addEventListener('change', () => select(selectable, all.checked))
	select([], false)

	/** @type {Column<Row>[]} */
	const columns = [
		[all, entry => boxes.get(entry)],
		['Name', entry => nameCell(folder, entry)],
		['Size', ({kind, size}) => kind === 'object' && bytes(size), 'numeric'],
		[
			'Modified',
			({kind, modified}) => kind !== 'folder' && dateTime(modified),
			'numeric secondary'
		],
		['', entry => rowActions(folder, entry, remove), 'secondary']
	]
	if (selectable.length === 0) columns.shift()
	return [table({caption: 'Objects', columns, rows: entries}), footer]
}
