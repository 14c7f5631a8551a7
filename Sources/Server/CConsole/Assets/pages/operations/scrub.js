// The scrub of the storage nodes.

import {
	admin,
	ago,
	badge,
	button,
	can,
	card,
	count,
	div,
	progress,
	table,
	toast,
	userText
} from '../../lib/index.js'
import {live} from './live.js'

/** @type {(signal: AbortSignal) => HTMLElement} */
export function scrubCard(signal) {
	const {element, refresh} = live(signal, '/scrub', view)
	const start = async () => {
		/** @type {{nodes: Scrub[]}} */
		const {nodes} = await admin('POST', '/scrub')
		const missed = nodes.filter(({state}) => state === 'down')
		const names = missed.map(({label}) => label).join(', ')
		if (missed.length === 0) toast('The scrub has started.')
		else toast(`The scrub did not start on ${names}. Start them, and try again.`, 'danger')
		await refresh()
	}
	return card(
		{
			title: 'Scrub',
			subtitle: 'Reads every copy and replaces corrupt ones.',
			actions: can('admin:StartScrub') && button('Start scrub', {icon: 'play', onclick: start})
		},
		element
	)
}

/** @type {(report: {nodes: Scrub[]}) => HTMLElement} */
function view({nodes}) {
	return table({
		caption: 'Scrub by node',
		rows: nodes,
		columns: [
			['Node', ({label}) => userText(label)],
			['Scrub', state],
			['Corrupt copies', corrupt, 'numeric']
		]
	})
}

/** @type {(scrub: Scrub) => Child} */
function state({label, state, percent = 0, last}) {
	if (state === 'down') return badge('no response', 'danger')
	if (state === 'idle') return last ? `Finished ${ago(last.finishedMilliseconds)}` : 'Not run yet'
	const bar = progress({label: `Scrub of ${label}`, value: percent})
	return div('line nowrap', bar, `${percent} %`)
}

/** @type {(scrub: Scrub) => Child} */
function corrupt({corruptChunks}) {
	if (corruptChunks === undefined) return '—'
	return corruptChunks > 0 ? badge(count(corruptChunks), 'danger') : '0'
}
