// A table of a list that is loaded whole, with a filter and pages.

import {div, h, replace, span} from './dom.js'
import {count} from './format.js'
import {button} from './ui/controls.js'
import {table} from './ui/layout.js'
import {emptyState} from './ui/states.js'

const PAGE_ROWS = 50

/**
 * @template Row
 * @param {TableOptions<Row> & {view: TableView, text: (row: Row) => string}} options The filter searches `text`.
 */
export function pagedTable({caption, columns, rows, view, text}) {
	const body = div('stack')
	const total = h('span', {class: 'muted', role: 'status'})
	const draw = () => {
		const wanted = view.filter.trim().toLowerCase()
		const found = rows.filter(row => text(row).toLowerCase().includes(wanted))
		const last = Math.max(0, Math.ceil(found.length / PAGE_ROWS) - 1)
		view.page = Math.min(view.page, last)
		const start = view.page * PAGE_ROWS
		const shown = found.slice(start, start + PAGE_ROWS)
		const range = last > 0 ? `${count(start + 1)}–${count(start + shown.length)}` : shown.length
		total.textContent = `${range} of ${count(last > 0 ? found.length : rows.length)}`
		/** @type {(label: string, page: number) => HTMLElement} */
		const turn = (label, page) => {
			const onclick = () => {
				view.page = page
				draw()
			}
			return button(label, {disabled: page < 0 || page > last, onclick})
		}
		const pages = [turn('Previous', view.page - 1), turn('Next', view.page + 1)]
		replace(
			body,
			shown.length > 0
				? table({caption, columns, rows: shown})
				: emptyState('search', 'Nothing matches the filter'),
			last > 0 && div('row', span('spacer'), pages)
		)
	}
	const label = `Filter ${caption.toLowerCase()}`
	const input = h('input', {type: 'search', 'aria-label': label, placeholder: label})
	input.value = view.filter
	input.addEventListener('input', () => {
		Object.assign(view, {filter: input.value, page: 0})
		draw()
	})
	draw()
	return div('stack', div('line table-filter', input, total), body)
}
