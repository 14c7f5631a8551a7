// Keys as paths, and the routes of folders and objects.

import {h, link, userText} from '../../lib/index.js'

/** @type {(key: string) => string} */
export const parentOf = key => key.slice(0, key.slice(0, -1).lastIndexOf('/') + 1)

/** @type {(key: string) => string} */
export const baseName = key => key.slice(parentOf(key).length)

/** @type {(name: string) => string} A bidirectional control could disguise a file's extension. */
export const fileName = name => name.replace(/[\p{Cc}\p{Bidi_Control}/\\]/gu, '_')

/** @type {(folder: Folder, view?: Query) => string} */
export const folderLink = ({bucket, prefix, withDeleted}, view) =>
	link(['buckets', bucket, 'objects'], {prefix, ...view, deleted: withDeleted ? 1 : null})

/** @type {(address: Address) => string} */
export const objectLink = ({bucket, key, version, withDeleted}) =>
	link(['buckets', bucket, 'objects'], {key, version, deleted: withDeleted ? 1 : null})

/**
 * @param {Folder | Address} place
 * @param {string} path A folder's prefix or an object's key.
 * @returns {HTMLElement} Links to the folders above it.
 */
export function pathBar({bucket, withDeleted}, path) {
	const steps = [{label: bucket, prefix: ''}]
	for (const match of path.matchAll(/[^/]*\/|[^/]+$/g)) {
		const prefix = path.slice(0, match.index + match[0].length)
		steps.push({label: match[0].replace(/\/$/, '') || '(no name)', prefix})
	}
	const items = steps.map(({label, prefix}) =>
		prefix === path
			? h('li', {'aria-current': 'location'}, userText(label))
			: h('li', null, h('a', {href: folderLink({bucket, prefix, withDeleted})}, userText(label)))
	)
	return h('nav', {class: 'crumbs path', 'aria-label': 'Path'}, h('ol', null, items))
}
