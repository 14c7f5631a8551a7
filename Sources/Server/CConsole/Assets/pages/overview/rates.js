// Turns two readings of the gateways' counters into rates and percentiles.

import {sum} from '../../lib/index.js'

const COUNTERS = /** @type {const} */ ([
	'requests',
	'clientErrors',
	'serverErrors',
	'receivedBytes',
	'sentBytes'
])

/**
 * Interpolates within a bucket, as Prometheus's `histogram_quantile` does.
 * @type {(quantile: number, counts: number[], bounds: number[]) => number | undefined}
 * @returns Undefined without requests.
 */
function percentile(quantile, counts, bounds) {
	let rank = quantile * sum(counts)
	if (rank === 0) return undefined
	for (const [i, upper] of bounds.entries()) {
		const lower = bounds[i - 1] ?? 0
		if (rank <= counts[i]) return lower + ((upper - lower) * rank) / counts[i]
		rank -= counts[i]
	}
	return bounds.at(-1)
}

/**
 * A gateway counts only if it is in both readings and has not restarted between them.
 * @type {(before: Traffic, after: Traffic) => Rates}
 * @returns Each counter per second, and `p50` and `p99` in milliseconds. Empty if no gateway
 * counts.
 */
export function ratesBetween(before, after) {
	const bounds = after.latencyBoundsMilliseconds
	const latencies = new Array(bounds.length + 1).fill(0)
	/** @type {Rates} */
	const rates = {}
	for (const now of after.gateways) {
		const earlier = before.gateways.find(
			({id, startedMilliseconds}) =>
				id === now.id && startedMilliseconds === now.startedMilliseconds
		)
		if (!earlier || now.uptimeMilliseconds <= earlier.uptimeMilliseconds) continue
		const seconds = (now.uptimeMilliseconds - earlier.uptimeMilliseconds) / 1000
		for (const name of COUNTERS)
			rates[name] = (rates[name] ?? 0) + (now[name] - earlier[name]) / seconds
		for (const i of latencies.keys())
			latencies[i] += now.latencyCounts[i] - earlier.latencyCounts[i]
	}
	return {
		...rates,
		p50: percentile(0.5, latencies, bounds),
		p99: percentile(0.99, latencies, bounds)
	}
}
