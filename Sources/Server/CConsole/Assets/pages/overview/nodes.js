// The machines, grouped by zone, or the disks of a single machine.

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

/** @type {Record<string, Tone>} */
export const STATE_TONES = {up: 'ok', degraded: 'warn', suspect: 'warn', down: 'danger'}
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

/** @type {(machines: MachineView[], status: Status) => HTMLElement} */
export function machinesCard(machines, {isStale}) {
	const zones = [...new Set(machines.map(({row}) => row.zone))].sort(byName).map(zone => {
		const members = machines.filter(({row}) => row.zone === zone)
		return group(
			'zone',
			visible(zone) || 'No zone',
			h('h3', null, zone ? userText(zone) : 'No zone'),
			h('ul', null, members.map(machineRows))
		)
	})
	const up = machines.filter(({row}) => row.state === 'up').length
	const subtitle = isStale
		? 'Without a quorum, only the states of the machines with metadata are current.'
		: `${up} of ${machines.length} up, in ${plural(zones.length, 'zone')}`
	return card({title: 'Machines', subtitle}, div('zones', zones))
}

/** @type {(machine: MachineView) => Child} */
function machineRows({row, disks}) {
	const name = row.label
	const rows = disks.map(disk => nodeRow(disk, `${name}:${disk.disk}`, muted('span', 'disk')))
	const whole = disks.length > 0 ? {...row, capacityBytes: 0} : row
	return [nodeRow(whole, name, muted('span', row.role)), rows]
}
