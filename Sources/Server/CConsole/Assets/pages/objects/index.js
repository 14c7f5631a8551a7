// A bucket's objects: a folder, or one object if the route has a key.

import {renderFolder} from './folder.js'
import {renderObject} from './object.js'
import {showUploads} from './upload/panel.js'

/**
 * @param {HTMLElement} main
 * @param {Route} route
 */
export async function render(main, {parts, query, signal}) {
	const bucket = parts[1]
	const key = query.get('key')
	showUploads()
	if (key) {
		renderObject(main, {bucket, key, version: query.get('version') ?? undefined}, signal)
	} else {
		const path = query.get('prefix') ?? ''
		const prefix = path.slice(0, path.lastIndexOf('/') + 1)
		await renderFolder(main, {bucket, prefix}, path.slice(prefix.length), signal)
	}
}
