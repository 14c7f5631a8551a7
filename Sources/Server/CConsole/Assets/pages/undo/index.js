// "Recently deleted": what was removed from a bucket or folder, and the ways to bring it back.

import {
	button,
	bytes,
	can,
	code,
	div,
	duration,
	emptyState,
	field,
	form,
	h,
	link,
	load,
	muted,
	notice,
	pageHeader,
	plural,
	replace,
	select,
	serverNow,
	shownFor,
	textInput,
	visible
} from '../../lib/index.js'
import {bucketHeader} from '../buckets/header.js'
import {pager} from '../objects/pager.js'
import {renderBuckets} from './buckets.js'
import {readRemoved, removedTable} from './removed.js'
import {undoDialog} from './run.js'
import {preciseTime, rfc3339, timeInput, timeOf} from './times.js'

/** @type {Record<string, [label: string, minutes: number]>} */
const PERIODS = {
	'15m': ['In the last 15 minutes', 15],
	'1h': ['In the last hour', 60],
	'1d': ['In the last 24 hours', 24 * 60],
	'7d': ['In the last 7 days', 7 * 24 * 60],
	all: ['At any time', Infinity]
}
const DEFAULT_PERIOD = '1d'

/** @type {(since: string) => number} From a period's name or RFC 3339. */
const instantOf = since =>
	Math.max(
		0,
		Object.hasOwn(PERIODS, since) ? serverNow() - PERIODS[since][1] * 60_000 : Date.parse(since)
	)

/** @type {(prefix: string, since: string, apply: (prefix: string, since: string) => unknown) => HTMLElement} */
function filters(prefix, since, apply) {
	const labels = Object.fromEntries(Object.entries(PERIODS).map(([name, [label]]) => [name, label]))
	const period = select(
		{...labels, time: 'Since a time'},
		Object.hasOwn(PERIODS, since) ? since : 'time'
	)
	const time = timeInput(instantOf(since) || serverNow())
	const path = textInput({value: prefix, placeholder: 'The whole bucket'})
	const onsubmit = () => apply(path.value, period.value === 'time' ? timeOf(time) : period.value)
	const element = form(
		{submit: 'Show', onsubmit},
		field('Folder or key prefix', path),
		field('Removed', period),
		shownFor(period, ['time'], field('Since', time))
	)
	element.classList.add('undo-filters')
	period.addEventListener('change', () => period.value === 'time' || element.requestSubmit())
	return element
}

/** @type {(bucket: UndoBucket, wasDeleted: boolean) => Child} */
function historyState(bucket, wasDeleted) {
	const {
		name,
		windowMilliseconds,
		completeSinceMilliseconds: since,
		deletedMilliseconds,
		unfinished
	} = bucket
	const kept = `The bucket’s history has ${plural(bucket.versions, 'removed version')} (${bytes(bucket.bytes)})`
	const href = link(['buckets', name, 'objects'])
	return [
		deletedMilliseconds
			? notice(
					'info',
					null,
					`This bucket was deleted on ${preciseTime(deletedMilliseconds)}. A restore or a rewind brings it back.`
				)
			: wasDeleted && notice('ok', null, 'This bucket exists again. ', h('a', {href}, 'Open it')),
		unfinished &&
			notice(
				'warn',
				'A restore or rewind has not finished',
				'Unless it is still running, repeat it here or with ',
				code(visible(unfinished))
			),
		since === undefined
			? notice(
					'warn',
					'Undo is off for this bucket',
					'It keeps no more removed objects. To turn it on, run ',
					code(`dstnode undo window ${name} 3d`)
				)
			: muted(
					'p',
					`${kept}, each kept for up to ${duration(windowMilliseconds / 1000)}. It is complete since ${preciseTime(since)}.`
				)
	]
}

/** @type {(main: HTMLElement, name: string, route: Route) => void} */
function renderRemoved(main, name, {query, signal}) {
	const id = query.get('id')
	let prefix = query.get('prefix') ?? ''
	let since = query.get('since') ?? ''
	if (Number.isNaN(instantOf(since))) since = DEFAULT_PERIOD
	// Fixed while the list is shown, so that a restore covers exactly the listed period.
	let time = rfc3339(instantOf(since))
	/** @type {string[]} */
	let cursors = []
	/** @param {string} folder */
	const linkTo = folder => link(['buckets', name, 'deleted'], {id, prefix: folder, since})
	const content = div('stack folder')

	const reload = load(content, signal, async () => {
		const shown = {prefix, time}
		const {bucket, objects, next} = await readRemoved(
			name,
			{id, prefix, since: time},
			cursors.at(-1),
			signal
		)
		/** @param {Partial<UndoJob>} options */
		const undo = async options => {
			const hasChanged = await undoDialog({verb: 'restore', bucket, ...shown, ...options})
			if (hasChanged && !signal.aborted) await turnTo([])
		}
		const pages = pager(cursors, next, turnTo)
		const restore = button(bucket.deletedMilliseconds ? 'Restore bucket' : 'Restore all missing', {
			kind: 'primary',
			onclick: () => undo({})
		})
		const rewind = button('Rewind', {
			icon: 'history',
			onclick: () => undo({verb: 'rewind', time: ''})
		})
		const hint = 'Restore brings back missing keys only. Rewind also undoes overwrites.'
		const empty = pages ? 'Nothing on this page' : 'The history has no removals for this period'
		return [
			historyState(bucket, id !== null),
			div('toolbar', restore, rewind, muted('span', hint)),
			objects.length > 0
				? removedTable({
						objects,
						prefix: shown.prefix,
						pages,
						linkTo,
						restore: keys => undo({keys})
					})
				: [emptyState('history', empty), pages]
		]
	})
	/** @type {(target: string[]) => Promise<void>} */
	const turnTo = async target => {
		cursors = target
		await reload()
		if (!signal.aborted) window.scrollTo(0, 0)
	}
	const bar = filters(prefix, since, (newPrefix, newSince) => {
		prefix = newPrefix
		since = newSince
		time = rfc3339(instantOf(since))
		history.replaceState(null, '', linkTo(prefix))
		return turnTo([])
	})
	// With an id, the name may belong to another bucket by now, so its tabs would mislead.
	const crumbs = [
		{label: 'Buckets', href: link(['buckets'])},
		{label: 'Deleted buckets', href: link(['buckets'], {show: 'deleted'})}
	]
	const header = id
		? pageHeader({title: name, crumbs})
		: bucketHeader(name, 'deleted', signal, null, prefix)
	replace(main, header, bar, content)
}

/** @type {(main: HTMLElement, route: Route) => void} */
export function render(main, route) {
	const name = route.parts[1]
	if (!can('admin:UndoChanges')) {
		const text = 'Ask an administrator for admin:UndoChanges.'
		const state = emptyState('lock', 'This page needs further rights', text)
		replace(main, pageHeader({title: 'Recently deleted'}), state)
	} else if (name === undefined) renderBuckets(main, route.signal)
	else renderRemoved(main, name, route)
}
