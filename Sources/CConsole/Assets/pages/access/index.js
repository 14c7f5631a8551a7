// Users, access keys and join tokens.

import { button, div, emptyState, link, load, pageHeader, replace, tabs } from '../../lib/index.js';
import { keys } from './keys.js';
import { tokens } from './tokens.js';
import { users } from './users.js';

const SECTIONS = new Map(Object.entries({ users, keys, tokens }));

/**
 * @param {HTMLElement} main
 * @param {Route} route
 */
export function render(main, { parts, query, signal }) {
	const section = SECTIONS.get(parts[1] ?? 'users');
	const items = [...SECTIONS].map(([name, each]) => ({
		label: each.label,
		href: link(['access', name]),
		current: each === section,
	}));
	if (!section) {
		const state = emptyState({
			icon: 'search',
			title: 'Page not found',
			text: 'Choose a section.',
		});
		replace(main, pageHeader({ title: 'Access' }), tabs(items), state);
		return;
	}
	const body = div('stack');
	/** @type {Visit} */
	const visit = { query, signal, view: { filter: '', page: 0 }, reload: () => reload() };
	const reload = load(body, signal, () => section.list(visit));
	const onclick = () => section.create(visit);
	const actions = button(section.createLabel, { kind: 'primary', icon: 'plus', onclick });
	replace(
		main,
		pageHeader({ title: 'Access', subtitle: section.subtitle, actions }),
		tabs(items),
		body,
	);
}
