// The nodes, grouped by zone and machine, or the disks of a single machine.

import {
	badge,
	bytes,
	card,
	div,
	group,
	h,
	muted,
	plural,
	progress,
	strong,
	userText,
	visible
} from '../../lib/index.js'
import {diskName} from './machine.js'

const ROLES = ['coordinator', 'storage', 'gateway']
/** @type {Record<string, Tone>} */
export const STATE_TONES = {up: 'ok', suspect: 'warn', down: 'danger'}
const NEARLY_FULL = 0.85
const byName = new Intl.Collator('en', {numeric: true}).compare

/** @type {(node: ClusterNode) => HTMLElement} */
function freeSpace({label, state, capacityBytes, freeBytes}) {
	const used = Math.max(0, 1 - freeBytes / capacityBytes)
	const fullness = used >= NEARLY_FULL ? 'warn' : 'info'
	return div(
		'node-space',
		progress({
			label: `Space used on ${visible(label)}`,
			value: Math.round(used * 100),
			tone: state === 'up' ? fullness : 'neutral'
		}),
		muted('span', `${bytes(freeBytes)} free of ${bytes(capacityBytes)}`)
	)
}

/** @type {(node: ClusterNode, name: string, ...details: Child[]) => HTMLElement} */
function nodeRow(node, name, ...details) {
	return h(
		'li',
		{class: 'row node', 'aria-label': visible(name)},
		h(
			'div',
			{class: 'node-name', title: visible(`${node.address}, version ${node.version}`)},
			strong(userText(name)),
			details
		),
		div(
			'row node-marks',
			node.problems.length > 0 && badge(plural(node.problems.length, 'problem'), 'warn'),
			node.isLowOnSpace && badge('low on space', 'warn'),
			node.membership !== 'member' &&
				badge(node.membership, node.membership === 'lost' ? 'danger' : 'info'),
			badge(node.state, STATE_TONES[node.state])
		),
		// A node in the state `unknown` is reported with no free space.
		node.capacityBytes > 0 && node.state !== 'unknown' && freeSpace(node)
	)
}

/** @type {(disks: ClusterNode[]) => HTMLElement} */
export function disksCard(disks) {
	const rows = disks
		.toSorted((a, b) => byName(diskName(a), diskName(b)))
		.map(node => nodeRow(node, diskName(node)))
	const up = disks.filter(node => node.state === 'up').length
	return card(
		{title: 'Disks', subtitle: `${up} of ${disks.length} up`},
		div('zone', h('h3', null, 'This machine'), h('ul', null, rows))
	)
}

/** @type {(nodes: ClusterNode[], status: Status) => HTMLElement} */
export function nodesCard(nodes, {ranges, isStale}) {
	const leader = ranges.find(range => range.name === 'system')?.leader
	const sorted = nodes.toSorted(
		(a, b) => ROLES.indexOf(a.role) - ROLES.indexOf(b.role) || byName(a.label, b.label)
	)
	const zones = [...new Set(nodes.map(node => node.zone))].sort(byName).map(zone => {
		const members = sorted.filter(node => node.zone === zone)
		return group(
			'zone',
			visible(zone) || 'No zone',
			h('h3', null, zone ? userText(zone) : 'No zone'),
			[...new Set(members.map(node => node.machine ?? ''))].sort(byName).map(machine => {
				const own = members.filter(node => (node.machine ?? '') === machine)
				const rows = own.map(node =>
					nodeRow(
						node,
						node.label,
						muted('span', node.role, node.id === leader && ', leader'),
						node.disk && muted('span', userText(node.disk))
					)
				)
				return [machine && h('h4', null, 'Machine ', userText(machine)), h('ul', null, rows)]
			})
		)
	})
	const up = nodes.filter(node => node.state === 'up').length
	const subtitle = isStale
		? 'Without a quorum, only the states of the coordinators are current.'
		: `${up} of ${nodes.length} up, in ${plural(zones.length, 'zone')}`
	return card({title: 'Nodes', subtitle}, div('zones', zones))
}
