// The Overview: health, capacity, traffic, machines and background work, refreshed while it is open.

import {
	admin,
	card,
	div,
	errorState,
	h,
	link,
	loadingState,
	pageHeader,
	plural,
	poll,
	replace,
	userText,
	withCommands
} from '../../lib/index.js'
import {targetLine} from '../operations/delivery.js'
import {figures, healthPanel} from './health.js'
import {disksOfSingleMachine, machinesOf} from './machine.js'
import {maintenanceCard} from './maintenance.js'
import {disksCard, machinesCard} from './nodes.js'
import {redundancyCard} from './redundancy.js'
import {redraw, TIMEOUT_MILLISECONDS} from './refresh.js'
import {trafficCard} from './traffic.js'

const STATUS_MILLISECONDS = 2000

/** @type {(signal: AbortSignal) => Promise<Status>} */
const fetchStatus = signal => admin('GET', '/status', {signal, timeout: TIMEOUT_MILLISECONDS})

/** @param {Status} status */
function notes({migration, targets}) {
	/** @type {(title: string, body: Child) => Child} */
	const note = (title, body) =>
		card({title, actions: h('a', {href: link(['operations'])}, 'Details')}, body)
	const lines = targets?.map(target => div('row', targetLine(target)))
	return [
		migration && note('Migration', div('hint prose', withCommands(migration.summary))),
		lines && note('Targets', div('stack', lines))
	]
}

/** @type {(main: HTMLElement, route: Route) => void} */
export function render(main, {signal}) {
	const subtitle = h('span', null, 'Status')
	const health = h('div', {'aria-live': 'polite'}, loadingState())
	const stats = div('stats')
	const nodes = h('div')
	const redundancy = div('stack')
	const side = div('stack', maintenanceCard(signal), redundancy)
	const columns = div('overview-columns', nodes, side)
	const details = h('div', {class: 'stack', hidden: true}, stats, trafficCard(signal), columns)
	replace(main, pageHeader({title: 'Overview', subtitle}), health, details)

	const refresh = async () => {
		try {
			const status = await fetchStatus(signal)
			const machines = machinesOf(status)
			const copies = plural(status.replicationFactor, 'copy', 'copies')
			const layout = status.erasure ? 'or erasure coding' : 'of each object'
			const disks = disksOfSingleMachine(status)
			const size = disks
				? `1 machine · ${plural(disks.length, 'disk')}`
				: plural(machines.length, 'machine')
			const summary = ` · ${size} · ${copies} ${layout}`
			redraw(subtitle, userText(status.name), summary)
			redraw(health, healthPanel(status))
			redraw(stats, figures(status))
			redraw(nodes, disks ? disksCard(disks) : machinesCard(machines, status))
			redraw(redundancy, notes(status), redundancyCard(status))
			details.hidden = false
		} catch (error) {
			if (signal.aborted) return
			// The last known state is withdrawn: "healthy" must not outlast the contact.
			redraw(health, errorState(error, refresh))
			details.hidden = true
		}
	}
	poll(signal, STATUS_MILLISECONDS, refresh)
}
