// An area with a tab for each section.

import {
	button,
	can,
	div,
	emptyState,
	link,
	load,
	pageHeader,
	replace,
	tabs
} from '../../lib/index.js'

/** @type {(main: Element, route: Route, title: string, all: Record<string, Section>, tools?: Child) => void} */
export function renderSections(main, route, title, all, tools) {
	const shown = Object.entries(all).filter(([, {needs}]) => !needs || can(needs))
	const [area, current = shown[0][0]] = route.parts
	const section = new Map(shown).get(current)
	const items = shown.map(([name, {label}]) => ({
		label,
		href: link([area, name], {account: route.query.get('account')}),
		current: name === current
	}))
	const body = div('stack')
	/** @type {Visit} */
	const visit = {...route, view: {filter: '', page: 0}, reload: () => reload()}
	const reload = load(
		body,
		route.signal,
		async () => section?.list(visit) ?? emptyState('search', 'Page not found', 'Choose a section.')
	)
	const {subtitle, create, createLabel = '', mayCreate} = section ?? {}
	const actions = [
		tools,
		create &&
			(mayCreate?.(visit) ?? can()) &&
			button(createLabel, {kind: 'primary', icon: 'plus', onclick: () => create(visit)})
	]
	replace(main, pageHeader({title, subtitle, actions}), tabs(items), body)
}
