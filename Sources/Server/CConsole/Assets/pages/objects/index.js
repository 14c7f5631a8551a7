// A bucket's objects: a folder, or one object if the route has a key.

import {renderFolder} from './folder.js'
import {renderObject} from './object.js'
import {parseSort} from './sorting.js'
import {showUploads} from './upload/panel.js'

/**
 * @param {HTMLElement} main
 * @param {Route} route
 */
export async function render(main, {parts, query, signal}) {
	const bucket = parts[1]
	const key = query.get('key')
	const withDeleted = query.get('deleted') === '1'
	showUploads()
	if (key) {
		const version = query.get('version') ?? undefined
		renderObject(main, {bucket, key, version, withDeleted}, signal)
	} else {
		const path = query.get('prefix') ?? ''
		const prefix = path.slice(0, path.lastIndexOf('/') + 1)
		const find = query.get('find')
		const search = find || path.slice(prefix.length)
		const view = {search, isDeep: !!find, sort: parseSort(query.get('sort')), withDeleted}
		await renderFolder(main, {bucket, prefix}, view, signal)
	}
}
