// The cluster's verdict and headline figures. The gateway decides what is a problem.

import {
	bytes,
	count,
	dateTime,
	duration,
	h,
	icon,
	muted,
	plural,
	stat,
	TONE_ICONS,
	withCommands
} from '../../lib/index.js'
import {disksOfSingleMachine, machinesOf} from './machine.js'

/** @typedef {Record<'healthy' | 'unavailable' | 'unreadable', [title: string, text: string]>} Verdicts */

/** @type {Verdicts} */
const CLUSTER = {
	healthy: ['The cluster is healthy', 'No problem is reported.'],
	unavailable: [
		'The cluster has no quorum',
		'Requests fail until most of the machines with the metadata are up.'
	],
	unreadable: [
		'Some objects cannot be read',
		'Too many machines or disks are down. Bring them back, with their data.'
	]
}

/** @type {Verdicts} */
const MACHINE = {
	healthy: ['This machine is healthy', 'No problem is reported.'],
	unavailable: ['This machine cannot serve requests', 'Check its disks and its log.'],
	unreadable: ['Some objects cannot be read', 'Bring back the disks that are down.']
}

/** @type {(status: Status) => [tone: Tone, title: string, text: string]} */
function verdict(status) {
	const {health, summary, isStale, failuresTolerated: spare} = status
	const verdicts = disksOfSingleMachine(status) ? MACHINE : CLUSTER
	if (health.isHealthy) return ['ok', ...verdicts.healthy]
	if (isStale || (spare?.coordinators ?? 0) < 0) return ['danger', ...verdicts.unavailable]
	if ((spare?.storageNodes ?? 0) < 0) return ['danger', ...verdicts.unreadable]
	const title = `${plural(summary.problems.length, 'problem needs', 'problems need')} attention`
	return ['warn', title, summary.service ?? '']
}

/** @type {(status: Status) => HTMLElement} */
export function healthPanel(status) {
	const [tone, title, text] = verdict(status)
	const problems = status.summary.problems.map(problem =>
		h(
			'li',
			null,
			h('p', {class: 'problem'}, withCommands(problem.text)),
			problem.remedy && muted('p', withCommands(problem.remedy))
		)
	)
	return h(
		'section',
		{class: `card health tone-${tone}`, 'aria-label': 'Health'},
		h('header', null, icon(TONE_ICONS[tone]), h('h2', null, title), text && muted('p', text)),
		problems.length > 0 && h('ul', null, problems)
	)
}

/**
 * @param {string} label
 * @param {number | undefined} spare
 * @param {string} consequence What the next failure beyond that number brings.
 */
function tolerance(label, spare, consequence) {
	if (spare === undefined) return stat(label, '—', 'Not known now')
	if (spare < 0) return stat(label, 'Exceeded', 'Too many are down', 'danger')
	const value = spare === 0 ? 'None can fail' : `${count(spare)} can fail`
	return stat(label, value, `without ${consequence}`, spare ? undefined : 'warn')
}

/** @param {Status} status */
function diskTolerance({mayFail}) {
	const label = 'Redundancy'
	const spare = mayFail?.overall.disks
	if (spare === undefined || spare < 0) return tolerance(label, spare, '')
	if (spare > 0) return stat(label, `${plural(spare, 'disk')} can fail`, 'but not the machine')
	const hasCopies = (mayFail?.chunks.disks ?? 0) > 0
	const risk = hasCopies ? 'The metadata has no spare copy' : 'A failed disk loses data'
	return stat(label, 'No redundancy', risk, 'warn')
}

/** @type {(backup: Status['backup']) => HTMLElement} */
function lastBackup(backup) {
	const label = 'Last backup'
	if (!backup) return stat(label, '—', 'Not known now')
	const tone = backup.problems.length > 0 ? 'warn' : undefined
	if (backup.ageSeconds === undefined) {
		return stat(label, 'Never', 'Start one in Operations', tone)
	}
	// Whole minutes, so that the figure does not change with every poll.
	const minutes = Math.floor(backup.ageSeconds / 60)
	const value = minutes === 0 ? 'Just now' : `${duration(minutes * 60)} ago`
	if (backup.lastGood?.data) return stat(label, value, 'With data', tone)
	const size = backup.lastGood?.bytes
	return stat(label, value, size ? `${bytes(size)} of metadata` : 'Metadata only', tone)
}

/** @type {(undo: NonNullable<Status['undo']>) => HTMLElement} */
function undoHistory({bytes: size, versions, completeSinceMilliseconds: since, isShortened}) {
	const label = 'Undo history'
	if (since === undefined)
		return stat(label, versions > 0 ? bytes(size) : 'Off', 'Removed objects are not kept')
	const hint = `${isShortened ? 'Shortened for lack of space. ' : ''}Complete since ${dateTime(since)}`
	return stat(label, bytes(size), hint, isShortened ? 'warn' : undefined)
}

/** @type {(status: Status) => Child[]} */
function tolerances(status) {
	const {failuresTolerated, mayFail} = status
	if (disksOfSingleMachine(status)) return [diskTolerance(status)]
	if (machinesOf(status).every(({row}) => row.role === 'all roles')) {
		return [tolerance('Machines', mayFail?.overall.machines, 'losing access to data')]
	}
	return [
		tolerance('Storage nodes', failuresTolerated?.storageNodes, 'losing data'),
		tolerance('Coordinators', failuresTolerated?.coordinators, 'losing the quorum')
	]
}

/** @type {(status: Status) => Child[]} */
export function figures(status) {
	const {usage, space, backup, undo} = status
	return [
		stat(
			'Stored',
			usage ? bytes(usage.bytes) : '—',
			usage ? `in ${plural(usage.objects, 'object')}` : 'Not known now'
		),
		stat(
			'Space for objects',
			space ? bytes(space.usableBytes) : '—',
			space ? `${bytes(space.freeBytes)} free on disks` : 'Not known now'
		),
		...tolerances(status),
		lastBackup(backup),
		undo && undoHistory(undo)
	]
}
