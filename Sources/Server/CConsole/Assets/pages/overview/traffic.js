// Live charts of the S3 requests of all gateways. The history exists only in this tab.

import {
	admin,
	bytes,
	card,
	count,
	describeError,
	div,
	muted,
	notice,
	poll,
	visible
} from '../../lib/index.js'
import {chart} from './chart.js'
import {ratesBetween} from './rates.js'
import {redraw, TIMEOUT_MILLISECONDS} from './refresh.js'

const POLL_MILLISECONDS = 2000
const HISTORY_MILLISECONDS = 300_000

/** @type {(value: number) => string} */
const rounded = value => (value >= 10 ? count(value) : String(Number(value.toFixed(1))))

/** @type {ChartOptions[]} */
const CHARTS = [
	{
		title: 'Requests',
		series: [{name: 'requests', label: 'All', tone: 'info'}],
		format: value => `${rounded(value)}/s`,
		base: 10
	},
	{
		title: 'Latency',
		series: [
			{name: 'p50', label: 'Median', tone: 'info'},
			{name: 'p99', label: 'p99', tone: 'ok'}
		],
		format: value => (value >= 1000 ? `${rounded(value / 1000)} s` : `${rounded(value)} ms`),
		base: 10
	},
	{
		title: 'Errors',
		series: [
			{name: 'clientErrors', label: 'Client (4xx)', tone: 'warn'},
			{name: 'serverErrors', label: 'Server (5xx)', tone: 'danger'}
		],
		format: value => `${rounded(value)}/s`,
		base: 10
	},
	{
		title: 'Throughput',
		series: [
			{name: 'receivedBytes', label: 'In', tone: 'info'},
			{name: 'sentBytes', label: 'Out', tone: 'ok'}
		],
		format: value => `${bytes(value)}/s`,
		base: 1024
	}
]

/** @type {Sample[]} Kept while other pages are open. */
let samples = []

/** @param {Rates} values */
function record(values) {
	const time = performance.now()
	samples = [...samples.filter(old => time - old.time <= HISTORY_MILLISECONDS), {time, values}]
}

/** @type {(signal: AbortSignal) => HTMLElement} */
export function trafficCard(signal) {
	const charts = CHARTS.map(chart)
	const warning = div('traffic-warning')
	/** @type {Traffic | undefined} */
	let previous
	const draw = () => {
		for (const {update} of charts) update(samples)
	}
	if (samples.length > 0) record({})
	draw()
	poll(signal, POLL_MILLISECONDS, async () => {
		let problem = ''
		try {
			/** @type {Traffic} */
			const traffic = await admin('GET', '/traffic', {signal, timeout: TIMEOUT_MILLISECONDS})
			if (previous) record(ratesBetween(previous, traffic))
			previous = traffic
			if (traffic.missing.length > 0) {
				problem = `The charts omit gateways that did not report: ${traffic.missing.join(', ')}.`
			}
		} catch (error) {
			if (signal.aborted) return
			record({})
			problem = `The charts are not current. ${describeError(error)}`
		}
		redraw(warning, problem !== '' && notice('warn', null, visible(problem)))
		draw()
	})
	const actions = muted('span', 'S3 requests of all gateways, live')
	const grid = div(
		'charts',
		charts.map(({element}) => element)
	)
	return card({title: 'Traffic', actions}, warning, grid)
}
