// The heading that a bucket's objects and settings share.

import {div, link, pageHeader, replace, span, tabs} from '../../lib/index.js'
import {publicMark} from './public-mark.js'
import {hasSettings} from './sections.js'

/**
 * @param {string} name
 * @param {'objects' | 'settings'} current
 * @param {AbortSignal} signal
 * @param {Child} [actions]
 */
export function bucketHeader(name, current, signal, actions) {
	const header = pageHeader({
		title: name,
		crumbs: [{label: 'Buckets', href: link(['buckets'])}],
		actions
	})
	const mark = span('bucket-mark')
	header.querySelector('h1')?.append(mark)
	void publicMark({bucket: name, signal}, true).then(result => replace(mark, result))
	const items = [
		{label: 'Objects', href: link(['buckets', name, 'objects']), current: current === 'objects'},
		{label: 'Settings', href: link(['buckets', name, 'settings']), current: current === 'settings'}
	]
	const bar = tabs(items, 'Bucket')
	if (current === 'objects') {
		const settings = bar.children[1]
		settings.remove()
		void hasSettings({bucket: name, signal}).then(isShown => isShown && bar.append(settings))
	}
	return div('stack bucket-header', header, bar)
}
