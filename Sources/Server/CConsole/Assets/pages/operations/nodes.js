// Draining and removing nodes.

import {
	admin,
	badge,
	button,
	can,
	card,
	confirmAction,
	count,
	div,
	notice,
	strong,
	table,
	toast,
	userText
} from '../../lib/index.js'
import {STATE_TONES} from '../overview/nodes.js'
import {live} from './live.js'

/** @type {(signal: AbortSignal) => HTMLElement} */
export function nodesCard(signal) {
	const {element, refresh} = live(signal, '/status', view)

	/** @type {(status: Status) => Child} */
	function view({nodes, isStale}) {
		if (isStale) {
			const text = 'Nodes cannot be changed without a quorum. The overview says how to restore it.'
			return notice('danger', 'The cluster has no leader', text)
		}
		return table({
			caption: 'Nodes',
			rows: nodes.filter(node => node.membership !== 'left'),
			columns: [
				['Node', node => strong(userText(node.label))],
				['Role', node => node.role, 'secondary'],
				['Zone', node => userText(node.zone), 'secondary'],
				['State', state],
				[
					'Partitions',
					node => (node.role === 'storage' ? count(node.partitions) : '—'),
					'numeric secondary'
				],
				['', node => actions(node, refresh)]
			]
		})
	}

	const subtitle = 'To retire a node: drain it if it stores data, stop its process, then remove it.'
	return card({title: 'Nodes', subtitle}, element)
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
		node.role === 'storage' && node.membership === 'member' && action('Drain', drain),
		node.membership === 'draining' && action('Undrain', undrain),
		(node.state === 'down' || node.state === 'stopped') && action('Remove', remove)
	)
}

/**
 * @param {ClusterNode} node By its id: a name may have passed to a replacement.
 * @param {string} action
 * @param {string} outcome
 */
async function change(node, action, outcome) {
	await admin('POST', `/nodes/${node.id}/${action}`)
	toast(`${node.label} ${outcome}`)
}

/** @param {ClusterNode} node */
function drain(node) {
	return confirmAction({
		title: `Drain ${node.label}`,
		text: 'Its copies move to the other storage nodes. Keep it running until it is drained. You can undrain it at any time.',
		submit: 'Drain',
		danger: false,
		action: () => change(node, 'drain', 'is draining.')
	})
}

/** @param {ClusterNode} node */
function undrain(node) {
	return change(node, 'undrain', 'takes its share of the partitions again.')
}

/** @param {ClusterNode} node */
function remove(node) {
	return confirmAction({
		title: `Remove ${node.label}`,
		text: 'This is permanent: the node cannot rejoin with its present data directory. The cluster refuses if it still needs the node.',
		submit: 'Remove',
		typed: node.label,
		action: () => change(node, 'remove', 'was removed.')
	})
}
