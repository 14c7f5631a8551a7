// The progress of repair, scrub and fsck.

import {
	admin,
	ago,
	badge,
	bytes,
	card,
	count,
	div,
	duration,
	group,
	h,
	link,
	messageOf,
	muted,
	plural,
	poll,
	progress,
	sum,
	withCommands
} from '../../lib/index.js'
import {redraw, TIMEOUT_MILLISECONDS} from './refresh.js'

const POLL_MILLISECONDS = 5000

/** @type {(report: Repair) => Summary} */
function repairSummary({isFinished, left, lastCopies, bytesPerSecond, ...report}) {
	if (isFinished) return {state: 'idle', tone: 'neutral', lines: ['Nothing is left to copy.']}
	const isCopying = bytesPerSecond > 0
	const estimate = report.estimatedSeconds
		? `, about ${duration(report.estimatedSeconds)} to go`
		: ''
	return {
		state: isCopying ? 'running' : 'waiting',
		tone: isCopying ? 'info' : 'warn',
		lines: [
			left.chunks > 0 && `${bytes(left.bytes)} left, in ${plural(left.chunks, 'copy', 'copies')}.`,
			isCopying && `Copying ${bytes(bytesPerSecond)}/s${estimate}.`,
			lastCopies.chunks > 0 &&
				`${plural(lastCopies.chunks, 'chunk')} cannot survive another failure.`,
			...report.blockers,
			report.unknown.length > 0 && `Not counted: ${report.unknown.join('; ')}`
		]
	}
}

/** @type {(report: {nodes: Scrub[]}) => Summary} */
function scrubSummary({nodes}) {
	const running = nodes.filter(node => node.state === 'running')
	const reporting = nodes.filter(node => node.state === 'running' || node.state === 'idle')
	const absent = nodes.filter(node => !reporting.includes(node)).map(node => node.label)
	const corrupt = sum(nodes.map(node => node.corruptChunks ?? 0))
	const finished = reporting.flatMap(node => node.last?.finishedMilliseconds ?? [])
	const findings = [
		corrupt > 0 && `${plural(corrupt, 'corrupt chunk awaits', 'corrupt chunks await')} repair.`,
		absent.length > 0 && `No report from ${absent.join(', ')}.`
	]
	if (running.length > 0) {
		const percent = sum(running.map(node => node.percent ?? 0)) / running.length
		const line = `${count(percent)}% done on ${plural(running.length, 'disk')}.`
		return {state: 'running', tone: 'info', percent, lines: [line, ...findings]}
	}
	const line =
		finished.length > 0 && finished.length === reporting.length
			? `The oldest complete round ended ${ago(Math.min(...finished))}.`
			: `${finished.length} of ${plural(nodes.length, 'disk has', 'disks have')} completed a round.`
	const state = corrupt > 0 ? 'corruption found' : 'idle'
	return {state, tone: corrupt > 0 ? 'warn' : 'neutral', lines: [line, ...findings]}
}

/** @type {(report: Fsck) => Summary} */
function fsckSummary(report) {
	const ranges = Object.values(report.ranges)
	const pending = ranges.filter(
		range => range.runningRequest !== undefined || (range.last?.request ?? 0) < report.request
	)
	const repairs = sum(ranges.map(range => range.repairsLeft))
	const findings =
		repairs > 0 && `${plural(repairs, 'repair is', 'repairs are')} queued for its findings.`
	if (pending.length > 0) {
		const total = sum(ranges.map(range => range.objects))
		const left = sum(pending.map(range => Math.max(0, range.objects - (range.checkedObjects ?? 0))))
		const line = `${count(total - left)} of ${plural(total, 'object')} checked.`
		const percent = total > 0 ? (100 * (total - left)) / total : 0
		return {state: 'running', tone: 'info', percent, lines: [line, findings]}
	}
	const line = ranges.every(range => range.last)
		? `The last run checked ${plural(sum(ranges.map(range => range.last?.objects ?? 0)), 'object')}.`
		: 'No run has completed yet.'
	return {state: 'idle', tone: 'neutral', lines: [line, findings]}
}

/** @type {(title: string, summary: Summary) => Child} */
export const taskView = (title, {state, tone, lines, percent}) => [
	div('line task-title', h('h3', null, title), badge(state, tone)),
	percent !== undefined && progress({label: `${title} progress`, value: percent}),
	lines.map(line => line && muted('p', withCommands(line)))
]

/**
 * One kind of work, which polls its own route so that a slow one does not hold up the others.
 * @param {string} title
 * @param {string} path
 * @param {(report: any) => Summary} summarize
 * @param {AbortSignal} signal
 */
function task(title, path, summarize, signal) {
	const element = group('task', title)
	/** @param {Summary} summary */
	const show = summary => redraw(element, taskView(title, summary))
	show({state: 'loading', tone: 'neutral', lines: []})
	poll(signal, POLL_MILLISECONDS, async () => {
		try {
			show(summarize(await admin('GET', path, {signal, timeout: TIMEOUT_MILLISECONDS})))
		} catch (error) {
			const line = messageOf(error)
			show({state: 'unknown', tone: 'warn', lines: [line]})
		}
	})
	return element
}

/** @type {(signal: AbortSignal) => HTMLElement} */
export function maintenanceCard(signal) {
	return card(
		{title: 'Background work', actions: h('a', {href: link(['operations'])}, 'Manage')},
		task('Repair', '/repair', repairSummary, signal),
		task('Scrub', '/scrub', scrubSummary, signal),
		task('Fsck', '/fsck', fsckSummary, signal)
	)
}
