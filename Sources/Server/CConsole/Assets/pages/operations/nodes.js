// Draining and removing machines and disks.

import {
	admin,
	badge,
	button,
	can,
	card,
	confirmAction,
	count,
	div,
	h,
	notice,
	strong,
	table,
	toast,
	userText
} from '../../lib/index.js'
import {diskName, disksOfSingleMachine, machinesOf, storesData} from '../overview/machine.js'
import {STATE_TONES} from '../overview/nodes.js'
import {live} from './live.js'

/** @type {(signal: AbortSignal) => HTMLElement} */
export function nodesCard(signal) {
	const [title, subtitle] = [h('span', null, 'Machines'), h('span')]
	const {element, refresh} = live(signal, '/status', view)

	/** @type {(status: Status) => Child} */
	function view(status) {
		const nodes = status.nodes.filter(node => node.membership !== 'left')
		const isSingle = disksOfSingleMachine(status) !== undefined
		title.textContent = isSingle ? 'Disks' : 'Machines'
		subtitle.textContent = isSingle
			? 'To retire a disk, drain it onto the others first.'
			: 'To retire a machine: drain it if it stores data, stop its process, then remove it.'
		if (isSingle && status.isStale)
			return notice('danger', 'Disks cannot be changed now', 'The overview says why.')
		if (isSingle) return disksTable(nodes, refresh)
		if (status.isStale) {
			const text =
				'Machines cannot be changed without a quorum. The overview says how to restore it.'
			return notice('danger', 'The cluster has no leader', text)
		}
		return table({
			caption: 'Machines',
			rows: machineRows(status),
			columns: [
				['Machine or disk', node => strong(userText(node.label))],
				['Role', node => node.role, 'secondary'],
				['Zone', node => userText(node.zone), 'secondary'],
				['State', state],
				['', node => actions(node, refresh)]
			]
		})
	}

	return card({title, subtitle}, element)
}

/**
 * Each machine with its disks, and then the nodes that were replaced, so that they can be removed.
 * @type {(status: Status) => ClusterNode[]}
 */
function machineRows(status) {
	const current = status.summary.machines.flatMap(machine => machine.nodes)
	const replaced = status.nodes.filter(
		node => node.membership !== 'left' && !current.includes(node.id)
	)
	const rows = machinesOf(status).flatMap(({row, disks}) => [
		row,
		...disks.map(disk => ({...disk, label: `${row.label}:${disk.disk}`}))
	])
	return [...rows, ...replaced]
}

/**
 * Another role is listed only while it is not up, so that it can be removed.
 * @type {(nodes: ClusterNode[], refresh: Reload) => Child}
 */
function disksTable(nodes, refresh) {
	const rows = nodes.filter(node => node.role === 'storage' || node.state !== 'up')
	return table({
		caption: 'Disks',
		rows,
		columns: [
			['Disk', node => strong(userText(node.role === 'storage' ? diskName(node) : node.label))],
			['State', state],
			['', node => rows.length > 1 && actions(node, refresh)]
		]
	})
}

/** @type {(node: ClusterNode) => HTMLElement} */
function state({state, membership, partitions}) {
	const drain =
		partitions > 0 ? badge(`draining, ${count(partitions)} left`, 'info') : badge('drained')
	return div(
		'row',
		badge(state, STATE_TONES[state]),
		membership === 'draining' && drain,
		membership === 'lost' && badge('lost', 'danger')
	)
}

/** @type {(node: ClusterNode, refresh: Reload) => HTMLElement} */
function actions(node, refresh) {
	/** @type {(label: string, run: (node: ClusterNode) => Promise<unknown>) => Child} */
	const action = (label, run) =>
		can(run === remove ? 'admin:RemoveNode' : 'admin:DrainNode') &&
		button(label, {
			small: true,
			name: `${label} ${node.label}`,
			onclick: () => run(node).then(refresh)
		})
	return div(
		'actions',
		storesData(node) && node.membership === 'member' && action('Drain', drain),
		node.membership === 'draining' && action('Undrain', undrain),
		(node.state === 'down' || node.state === 'stopped') && action('Remove', remove)
	)
}

/**
 * @param {ClusterNode} node
 * @param {string} action
 * @param {string} outcome
 * @param {Record<string, string>} [query]
 */
async function change(node, action, outcome, query) {
	await admin('POST', `/nodes/${encodeURIComponent(node.id)}/${action}`, {query})
	toast(`${node.label} ${outcome}`)
}

/** @param {ClusterNode} node */
function drain(node) {
	return confirmAction({
		title: `Drain ${node.label}`,
		text: 'Its copies move to the other disks. Keep it running until it is drained. You can undrain it at any time.',
		submit: 'Drain',
		danger: false,
		action: () => change(node, 'drain', 'is draining.')
	})
}

/** @param {ClusterNode} node */
function undrain(node) {
	return change(node, 'undrain', 'takes its share of the data again.')
}

/** @param {ClusterNode} node */
function remove(node) {
	return confirmAction({
		title: `Remove ${node.label}`,
		text: 'This is permanent: it cannot rejoin with its present data. The cluster refuses if it still needs that data.',
		submit: 'Remove',
		typed: node.label,
		action: () => change(node, 'remove', 'was removed.', {'all-roles': 'true'})
	})
}
