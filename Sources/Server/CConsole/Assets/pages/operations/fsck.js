// The census of the catalogue against the storage nodes.

import {
	admin,
	button,
	can,
	card,
	count,
	emptyState,
	facts,
	notice,
	p,
	plural,
	progress,
	sum,
	toast
} from '../../lib/index.js'
import {live} from './live.js'

/** @type {(signal: AbortSignal) => HTMLElement} */
export function fsckCard(signal) {
	const {element, refresh} = live(signal, '/fsck', view)
	const start = async () => {
		await admin('POST', '/fsck')
		toast('The fsck has started.')
		await refresh()
	}
	return card(
		{
			title: 'Fsck',
			subtitle: 'Checks that every object has all its copies.',
			actions: can('admin:RunFsck') && button('Start fsck', {icon: 'play', onclick: start})
		},
		element
	)
}

/** @type {(report: Fsck) => Child} */
function view({request, ranges: byName, comparisons}) {
	const ranges = Object.values(byName)
	const waiting = ranges.filter(({last}) => (last?.request ?? 0) < request)
	if (waiting.length > 0) return running(ranges, waiting)
	const results = ranges.flatMap(({last}) => last ?? [])
	if (results.length === 0 || results.length < ranges.length) {
		return emptyState('search', 'No fsck has finished yet')
	}
	const copies = results.flatMap(({nodes}) => Object.values(nodes))
	const missing = sum(copies.map(node => node.missing))
	const unknown = sum(copies.map(node => node.unknown))
	const differing = Object.values(comparisons).filter(range => range.differing.length > 0).length
	return [
		verdict(missing, unknown, differing),
		facts([
			['Objects checked', count(sum(results.map(census => census.objects)))],
			['Copies present', count(sum(results.map(census => census.presentCopies)))],
			['Repairs queued', count(sum(ranges.map(range => range.repairsLeft)))]
		])
	]
}

/**
 * @param {FsckRange[]} ranges
 * @param {FsckRange[]} waiting Those of them that have not finished.
 * @returns {Child}
 */
function running(ranges, waiting) {
	const max = sum(ranges.map(range => range.objects))
	const left = sum(
		waiting.map(({objects, checkedObjects = 0}) => Math.max(0, objects - checkedObjects))
	)
	return [
		progress({label: 'Fsck', value: max - left, max}),
		p(`Running: ${count(max - left)} of ${plural(max, 'object')} checked.`)
	]
}

/**
 * @param {number} missing Copies.
 * @param {number} unknown Copies on nodes that did not respond.
 * @param {number} differing Ranges whose replicas differ.
 */
function verdict(missing, unknown, differing) {
	const findings = [
		missing > 0 &&
			`${plural(missing, 'copy was', 'copies were')} missing. Repair restores those that have a good copy.`,
		unknown > 0 &&
			`${plural(unknown, 'copy is', 'copies are')} on nodes that did not respond. Start those nodes.`,
		differing > 0 && `The catalogue replicas of ${plural(differing, 'range')} differed.`
	].filter(Boolean)
	if (findings.length === 0) return notice('ok', 'The last fsck found no copy missing')
	const next = 'The overview lists the problems that remain.'
	return notice('warn', 'The last fsck found problems', [...findings, next].join(' '))
}
