// The heading that a bucket's objects, history and settings share.

import {can, div, link, pageHeader, replace, span, tabs} from '../../lib/index.js'
import {publicMark} from './public-mark.js'
import {hasSettings} from './sections.js'

/**
 * @param {string} name
 * @param {'objects' | 'deleted' | 'settings'} current
 * @param {AbortSignal} signal
 * @param {Child} [actions]
 * @param {string} [prefix] The folder, which stays open between the objects and their history.
 */
export function bucketHeader(name, current, signal, actions, prefix) {
	const header = pageHeader({
		title: name,
		crumbs: [{label: 'Buckets', href: link(['buckets'])}],
		actions
	})
	const mark = span('bucket-mark')
	header.querySelector('h1')?.append(mark)
	void publicMark({bucket: name, signal}, true).then(result => replace(mark, result))
	/** @type {(label: string, section: string, query?: Query) => Parameters<typeof tabs>[0][0]} */
	const tab = (label, section, query) => ({
		label,
		href: link(['buckets', name, section], query),
		current: current === section
	})
	const items = [
		tab('Objects', 'objects', {prefix}),
		...(can('admin:UndoChanges') ? [tab('Recently deleted', 'deleted', {prefix})] : []),
		tab('Settings', 'settings')
	]
	const bar = tabs(items, 'Bucket')
	if (current !== 'settings') {
		const settings = bar.children[items.length - 1]
		settings.remove()
		void hasSettings({bucket: name, signal}).then(isShown => isShown && bar.append(settings))
	}
	return div('stack bucket-header', header, bar)
}
