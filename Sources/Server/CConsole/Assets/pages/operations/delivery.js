// The backlog, lag and failures of notifications and bucket replication.

import {
	admin,
	badge,
	button,
	can,
	card,
	count,
	dialog,
	div,
	duration,
	group,
	muted,
	notice,
	pagedTable,
	strong,
	table,
	userText,
	withCommands
} from '../../lib/index.js'
import {live} from './live.js'

const ROWS_MAX = 50

/** @param {DeliveryTarget} target */
export const targetLine = ({name, state, counts}) => [
	strong(userText(name)),
	badge(state, ['active', 'unused'].includes(state) ? 'info' : 'warn'),
	`backlog ${count(counts.backlog)}, lag ${duration(counts.lagMilliseconds / 1000)}`
]

/** @type {(path: string, target: string, signal: AbortSignal) => Promise<void>} */
async function showFailures(path, target, signal) {
	/** @type {{failures: Strings[], unlisted: number}} */
	const {failures, unlisted} = await admin('GET', `${path}/failures`, {query: {target}, signal})
	/** @param {Strings} row */
	const describe = ({bucket, key, change, versionId = '', reason}) =>
		div(
			'lines',
			strong(userText(`${bucket}/${key}`)),
			div('hint', userText(`${change} ${versionId}`)),
			userText(reason)
		)
	dialog(
		{title: `Refused by ${target}`, wide: true},
		unlisted > 0 && muted('p', `${count(unlisted)} more are not listed.`),
		pagedTable({
			caption: 'Failures',
			rows: failures,
			view: {filter: '', page: 0},
			text: row => Object.values(row).join(' '),
			columns: [['Object', describe]]
		})
	)
}

/** @type {(caption: string, queues: DeliveryQueue[]) => Child} */
function queueTable(caption, queues) {
	/** @param {DeliveryQueue} queue */
	const urgency = ({counts}) => (counts.failed + counts.gap) * 1e9 + counts.backlog
	/** @param {DeliveryQueue} queue */
	const name = ({bucket, isBucketDeleted, target, destination, scan, scannedVersions = 0}) =>
		div(
			'lines',
			strong(userText(bucket + (isBucketDeleted ? ' (deleted)' : ''))),
			div('hint', userText(`to ${target}${destination ? `:${destination}` : ''}`)),
			scan && div('hint', `Scan (${scan}): ${count(scannedVersions)} examined`)
		)
	return table({
		caption,
		rows: queues.toSorted((a, b) => urgency(b) - urgency(a)).slice(0, ROWS_MAX),
		columns: [
			['Bucket', name],
			['Backlog', row => count(row.counts.backlog), 'numeric'],
			['Lag', row => duration(row.counts.lagMilliseconds / 1000), 'numeric secondary'],
			['Delivered', row => count(row.counts.delivered), 'numeric secondary'],
			['Failed', row => count(row.counts.failed), 'numeric'],
			['Dropped', row => count(row.counts.gap), 'numeric secondary']
		]
	})
}

/** @type {(title: string, path: string, signal: AbortSignal) => HTMLElement} */
export function deliveryCard(title, path, signal) {
	const {element, refresh} = live(signal, `${path}/status`, view)

	/** @param {DeliveryTarget} target */
	function controls(target) {
		const {name, state, counts} = target
		const verb = state === 'paused' ? 'Resume' : 'Pause'
		/** @type {(label: string, route: string, query?: Strings) => Child} */
		const post = (label, route, query) =>
			can('admin:ControlDelivery') &&
			button(label, {onclick: () => admin('POST', route, {query}).then(refresh)})
		return group(
			'row',
			name,
			targetLine(target),
			state !== 'missing' && post(verb, `/targets/${name}/${verb.toLowerCase()}`),
			counts.failed > 0 && [
				can() && button('Show failures', {onclick: () => showFailures(path, name, signal)}),
				post('Retry failures', `${path}/retry`, {target: name})
			]
		)
	}

	/** @type {(status: Delivery) => Child} */
	function view({targets, queues, problems}) {
		return [
			targets.length === 0 &&
				muted('p', withCommands('Define a target with `dstnode target add`.')),
			problems.map(text => notice('warn', null, withCommands(text))),
			targets.map(controls),
			queues.length > 0 && queueTable(title, queues),
			queues.length > ROWS_MAX &&
				muted('p', `${count(queues.length - ROWS_MAX)} more are not listed.`)
		]
	}

	return card({title}, element)
}
