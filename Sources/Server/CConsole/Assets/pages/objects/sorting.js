// The orders of a folder's rows, and the column headings that choose them.

import {h, icon} from '../../lib/index.js'

/** @type {Record<string, string>} */
const LABELS = {name: 'Name', size: 'Size', modified: 'Modified'}
/** The only order in which S3 lists. */
export const LISTED_ORDER = 'name'

/** @type {(sort: string) => string} */
const fieldOf = sort => sort.replace(/^-/, '')

/** @type {(text: string | null) => Sort} */
export const parseSort = text =>
	text && Object.hasOwn(LABELS, fieldOf(text)) ? /** @type {Sort} */ (text) : LISTED_ORDER

/**
 * @param {Entry[]} entries In the order of their listing, which also breaks ties.
 * @param {Sort} sort
 * @returns {Entry[]} Folders first. They have neither a size nor a date, so they stay by name.
 */
export function sorted(entries, sort) {
	const folders = entries.filter(({kind}) => kind === 'folder')
	const objects = entries.filter(({kind}) => kind !== 'folder')
	if (sort === '-name') return [...folders.reverse(), ...objects.reverse()]
	const field = fieldOf(sort)
	const sign = sort === field ? 1 : -1
	if (field === 'size' || field === 'modified')
		objects.sort((left, right) => sign * (left[field] - right[field]))
	return [...folders, ...objects]
}

/**
 * @param {'name' | 'size' | 'modified'} field
 * @param {Sort} current
 * @param {(sort: Sort) => unknown} onsort
 * @returns {HTMLElement} The first press puts the largest or the newest first.
 */
export function sortHeading(field, current, onsort) {
	const isCurrent = fieldOf(current) === field
	const isDescending = isCurrent ? current === field : field !== 'name'
	const onclick = () => onsort(isDescending ? `-${field}` : field)
	const order = isCurrent && (current === field ? 'ascending' : 'descending')
	const label = `Sort by ${LABELS[field].toLowerCase()}`
	return h(
		'button',
		{type: 'button', class: 'sort', 'aria-label': label, 'data-order': order, onclick},
		LABELS[field],
		icon('chevron-down')
	)
}
