// Components that only display.

import {div, group, h, span, strong, userText, visible} from '../dom.js'
import {icon} from '../icons.js'

/** @type {Record<Tone, string>} */
export const TONE_ICONS = {ok: 'ok', warn: 'alert', danger: 'error', info: 'info', neutral: 'info'}

/** @type {(content: Child) => Child} A string is treated as a user's text. */
export function asUserText(content) {
	return typeof content === 'string' ? userText(content) : content
}

/**
 * The page's heading. It also sets the tab's title.
 * @param {PageHeading} options
 */
export function pageHeader({title, subtitle, crumbs = [], actions}) {
	const heading = h('h1', null, asUserText(title))
	document.title = `${visible(heading.textContent ?? '')} · dstorage`
	const trail = crumbs.map(({label, href}) =>
		h('li', null, href ? h('a', {href}, asUserText(label)) : asUserText(label))
	)
	return h(
		'header',
		{class: 'row page-header'},
		trail.length > 0 &&
			h('nav', {class: 'crumbs', 'aria-label': 'Breadcrumb'}, h('ol', null, trail)),
		div('page-title', heading, subtitle && div('subtitle', subtitle)),
		actions && div('actions', actions)
	)
}

/**
 * A panel. A table that is its only content reaches to its edges.
 * @param {CardHeading} options
 * @param {...Child} children
 */
export function card({title, subtitle, actions}, ...children) {
	const header = h(
		'header',
		{class: 'row card-header'},
		h('div', null, title && h('h2', null, title), subtitle && div('subtitle', subtitle)),
		actions && div('actions', actions)
	)
	const body = div('stack card-body', children)
	return h('section', {class: 'card'}, (title || actions) && header, body)
}

/**
 * One headline figure. Put several into an element of class `stats`.
 * @type {(label: string, value: Child, hint?: Child, tone?: Tone) => HTMLElement}
 */
export function stat(label, value, hint, tone) {
	return group(
		`stat${tone ? ` tone-${tone}` : ''}`,
		label,
		div('hint stat-label', label),
		div('stat-value', value),
		hint && div('hint', hint)
	)
}

/**
 * @param {Child} text
 * @param {Tone} [tone]
 */
export function badge(text, tone = 'neutral') {
	return span(`badge tone-${tone}`, text)
}

/** @type {(tone: Tone, title: Child, ...children: Child[]) => HTMLElement} */
export function notice(tone, title, ...children) {
	return h(
		'div',
		{class: `notice tone-${tone}`, role: tone === 'danger' ? 'alert' : null},
		icon(TONE_ICONS[tone]),
		div('notice-text', title && strong(title), h('div', null, children))
	)
}

/**
 * @template Row
 * @param {TableOptions<Row>} options The caption is for
 *   screen readers.
 */
export function table({caption, columns, rows}) {
	const classes = columns.map(([label, , kind = '']) => (label ? kind : `${kind} row-actions`))
	const headings = columns.map(([label], i) =>
		h('th', {scope: 'col', class: classes[i]}, label || span('sr-only', 'Actions'))
	)
	const lines = rows.map(row =>
		h(
			'tr',
			null,
			columns.map(([, cell], i) => h('td', {class: classes[i]}, cell(row)))
		)
	)
	const frame = div(
		'table-frame',
		h(
			'table',
			null,
			h('caption', {class: 'sr-only'}, caption),
			h('thead', null, h('tr', null, headings)),
			h('tbody', null, lines)
		)
	)
	// A table that is too wide must be scrollable by keyboard.
	const observer = new ResizeObserver(() => {
		if (frame.scrollWidth > frame.clientWidth) frame.tabIndex = 0
		else frame.removeAttribute('tabindex')
	})
	observer.observe(frame)
	return frame
}

/**
 * Labelled values.
 * @type {(entries: ([string, Child] | null | undefined | false)[]) => HTMLElement}
 */
export function facts(entries) {
	const pairs = entries.map(entry => entry && [h('dt', null, entry[0]), h('dd', null, entry[1])])
	return h('dl', {class: 'facts'}, pairs)
}

/**
 * @param {{label: string, href: string, current?: boolean}[]} items
 * @param {string} [name] Tells several sets of tabs on a page apart.
 */
export function tabs(items, name = 'Sections') {
	const links = items.map(({label, href, current}) =>
		h('a', {href, 'aria-current': current ? 'page' : null}, label)
	)
	return h('nav', {class: 'tabs', 'aria-label': name}, links)
}

/**
 * A bar. Its label is for screen readers; set `value` on the result to move it.
 * @param {{label: string, value?: number, max?: number, tone?: Tone}} options Without a value, the
 *   bar is indeterminate.
 * @returns {HTMLProgressElement}
 */
export function progress({label, value, max = 100, tone = 'info'}) {
	return h('progress', {class: `tone-${tone}`, 'aria-label': label, max: max || 1, value})
}
