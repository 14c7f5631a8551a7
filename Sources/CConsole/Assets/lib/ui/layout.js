// Components that only display.

import { div, h, userText, visible } from '../dom.js';
import { icon } from '../icons.js';

/** @type {Record<Tone, string>} */
export const TONE_ICONS = {
	ok: 'ok',
	warn: 'alert',
	danger: 'error',
	info: 'info',
	neutral: 'info',
};

/**
 * @param {Child} content
 * @returns {Child} A string is treated as a user's text.
 */
export function asUserText(content) {
	return typeof content === 'string' ? userText(content) : content;
}

/**
 * The page's heading. It also sets the tab's title.
 * @param {{title: Child, subtitle?: Child, crumbs?: {label: Child, href?: string}[],
 *   actions?: Child}} options
 */
export function pageHeader({ title, subtitle, crumbs = [], actions }) {
	const heading = h('h1', null, asUserText(title));
	document.title = `${visible(heading.textContent ?? '')} · dstorage`;
	const trail = crumbs.map(({ label, href }) =>
		h('li', null, href ? h('a', { href }, asUserText(label)) : asUserText(label)),
	);
	return h(
		'header',
		{ class: 'page-header' },
		trail.length > 0 &&
			h('nav', { class: 'crumbs', 'aria-label': 'Breadcrumb' }, h('ol', null, trail)),
		div('page-title', heading, subtitle && div('subtitle', subtitle)),
		actions && div('actions', actions),
	);
}

/**
 * A panel. A table that is its only content reaches to its edges.
 * @param {{title?: Child, subtitle?: Child, actions?: Child}} options
 * @param {...Child} children
 */
export function card({ title, subtitle, actions }, ...children) {
	const header = h(
		'header',
		{ class: 'card-header' },
		h('div', null, title && h('h2', null, title), subtitle && div('subtitle', subtitle)),
		actions && div('actions', actions),
	);
	const body = div('card-body', children);
	return h('section', { class: 'card' }, (title || actions) && header, body);
}

/**
 * One headline figure. Put several into an element of class `stats`.
 * @type {(options: {label: string, value: Child, hint?: Child, tone?: Tone}) => HTMLElement}
 */
export function stat({ label, value, hint, tone }) {
	return h(
		'div',
		{ class: `stat${tone ? ` tone-${tone}` : ''}`, role: 'group', 'aria-label': label },
		div('stat-label', label),
		div('stat-value', value),
		hint && div('stat-hint', hint),
	);
}

/**
 * @param {Child} text
 * @param {Tone} [tone]
 */
export function badge(text, tone = 'neutral') {
	return h('span', { class: `badge tone-${tone}` }, text);
}

/**
 * @param {Tone} tone
 * @param {Child} title
 * @param {...Child} children
 */
export function notice(tone, title, ...children) {
	return h(
		'div',
		{ class: `notice tone-${tone}`, role: tone === 'danger' ? 'alert' : null },
		icon(TONE_ICONS[tone]),
		div('notice-text', title && h('strong', null, title), h('div', null, children)),
	);
}

/**
 * @template Row
 * @param {{caption: string, columns: Column<Row>[], rows: Row[]}} options The caption is for
 *   screen readers.
 */
export function table({ caption, columns, rows }) {
	const classes = columns.map(({ label, numeric, secondary }) =>
		[numeric && 'numeric', secondary && 'secondary', !label && 'row-actions']
			.filter(Boolean)
			.join(' '),
	);
	const headings = columns.map(({ label }, i) =>
		h(
			'th',
			{ scope: 'col', class: classes[i] },
			label || h('span', { class: 'sr-only' }, 'Actions'),
		),
	);
	const lines = rows.map((row) =>
		h(
			'tr',
			null,
			columns.map((column, i) => h('td', { class: classes[i] }, column.cell(row))),
		),
	);
	const frame = div(
		'table-frame',
		h(
			'table',
			null,
			h('caption', { class: 'sr-only' }, caption),
			h('thead', null, h('tr', null, headings)),
			h('tbody', null, lines),
		),
	);
	// A table that is too wide must be scrollable by keyboard.
	const observer = new ResizeObserver(() => {
		if (frame.scrollWidth > frame.clientWidth) frame.tabIndex = 0;
		else frame.removeAttribute('tabindex');
	});
	observer.observe(frame);
	return frame;
}

/**
 * Labelled values.
 * @type {(entries: ([string, Child] | null | undefined | false)[]) => HTMLElement}
 */
export function facts(entries) {
	const pairs = entries.map((entry) => entry && [h('dt', null, entry[0]), h('dd', null, entry[1])]);
	return h('dl', { class: 'facts' }, pairs);
}

/**
 * @param {{label: string, href: string, current?: boolean}[]} items
 * @param {string} [name] Tells several sets of tabs on a page apart.
 */
export function tabs(items, name = 'Sections') {
	const links = items.map(({ label, href, current }) =>
		h('a', { href, 'aria-current': current ? 'page' : null }, label),
	);
	return h('nav', { class: 'tabs', 'aria-label': name }, links);
}

/**
 * A bar. Its label is for screen readers; set `value` on the result to move it.
 * @param {{label: string, value?: number, max?: number, tone?: Tone}} options Without a value, the
 *   bar is indeterminate.
 * @returns {HTMLProgressElement}
 */
export function progress({ label, value, max = 100, tone = 'info' }) {
	return h('progress', { class: `tone-${tone}`, 'aria-label': label, max: max || 1, value });
}
