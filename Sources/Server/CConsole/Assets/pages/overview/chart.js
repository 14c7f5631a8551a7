// A small line chart. Its legend has the newest values, or those under the pointer.

import {div, duration, group, h, replace, svg} from '../../lib/index.js'

const SPAN_MIN_MILLISECONDS = 30_000
// Longer pauses between samples, as while the tab was hidden, are drawn as gaps.
const GAP_MILLISECONDS = 15_000

/** @type {(peak: number, base: number) => number} */
function scaleTop(peak, base) {
	if (peak <= 1) return base === 10 ? 1 : base
	const unit = base ** Math.floor(Math.log(peak) / Math.log(base))
	const steps = [1, 2, 3, 5, 10, 20, 30, 50, 100, 200, 300, 500]
	return unit * (steps.find(step => step * unit >= peak) ?? base)
}

/**
 * @type {(samples: Sample[], name: string) => {time: number, value: number}[][]}
 * @returns The uninterrupted stretches of a series.
 */
function stretches(samples, name) {
	/** @type {{time: number, value: number}[][]} */
	const found = []
	let previous = -Infinity
	for (const {time, values} of samples) {
		const value = values[name]
		if (value !== undefined) {
			if (time - previous > GAP_MILLISECONDS) found.push([])
			found[found.length - 1].push({time, value})
		}
		previous = value === undefined ? -Infinity : time
	}
	return found
}

/**
 * @param {ChartOptions} options
 * @returns {{element: HTMLElement, update: (samples: Sample[]) => void}}
 */
export function chart({title, series, format, base}) {
	const legend = h('dl', {class: 'chart-legend'})
	const lines = svg('g')
	const cursor = svg('path', {class: 'chart-cursor'})
	const plot = svg(
		'svg',
		{viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': true},
		svg('path', {class: 'chart-grid', d: 'M0 0H100M0 50H100M0 100H100'}),
		lines,
		cursor
	)
	const [top, left, right] = [div('chart-top'), h('span'), h('span')]
	/** @type {Sample[]} */
	let samples = []
	let [end, span] = [0, SPAN_MIN_MILLISECONDS]
	/** @type {number | null} The pointer's position, from 0 to 100. */
	let pointer = null
	/** @type {(time: number) => number} */
	const x = time => 100 - (100 * (end - time)) / span

	const showValues = () => {
		/** @type {(sample: Sample) => number} */
		const distance = sample => Math.abs(x(sample.time) - (pointer ?? 100))
		const shown = samples.toSorted((a, b) => distance(a) - distance(b)).at(0)
		const age = shown ? (end - shown.time) / 1000 : 0
		cursor.setAttribute('d', shown && pointer !== null ? `M${x(shown.time)} 0V100` : '')
		right.textContent = age > 0 ? `values of ${duration(age)} ago` : 'now'
		const entries = series.map(({name, label, tone}) => {
			const value = shown?.values[name]
			const text = value === undefined ? '—' : format(value)
			return div(`tone-${tone}`, h('dt', null, label), h('dd', null, text))
		})
		replace(legend, entries)
	}
	plot.addEventListener('pointermove', event => {
		const box = plot.getBoundingClientRect()
		pointer = (100 * (event.clientX - box.left)) / box.width
		showValues()
	})
	plot.addEventListener('pointerleave', () => {
		pointer = null
		showValues()
	})

	/** @param {Sample[]} latest */
	const update = latest => {
		samples = latest
		end = samples.at(-1)?.time ?? 0
		span = Math.max(SPAN_MIN_MILLISECONDS, end - (samples.at(0)?.time ?? 0))
		const values = samples.flatMap(sample => series.map(({name}) => sample.values[name] ?? 0))
		const ceiling = scaleTop(Math.max(0, ...values), base)
		const shapes = series.toReversed().map(({name, tone}) =>
			stretches(samples, name).map(points => {
				const line = points.map(({time, value}) => `${x(time)} ${100 - (100 * value) / ceiling}`)
				return svg(
					'g',
					{class: `tone-${tone}`},
					svg('path', {class: 'chart-area', d: `M${x(points[0].time)} 100L${line.join('L')}V100z`}),
					svg('path', {class: 'chart-line', d: `M${line.join('L')}h0`})
				)
			})
		)
		replace(lines, shapes)
		top.textContent = format(ceiling)
		left.textContent = `${duration(span / 1000)} ago`
		showValues()
	}
	const element = group(
		'chart',
		title,
		h('h3', null, title),
		legend,
		h('div', {class: 'chart-plot', 'aria-hidden': true}, top, plot, div('chart-axis', left, right))
	)
	return {element, update}
}
