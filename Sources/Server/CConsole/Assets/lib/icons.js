// Line icons on a 24 × 24 grid, one path each.

import {svg} from './dom.js'

const CIRCLE = 'M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18z'
const SHEET = 'M14 3H7a2 2 0 0 0-2 2v14a2 2 0 0 0 2 2h10a2 2 0 0 0 2-2V8zM14 3v5h5'
const TRAY = 'M4 16v2a2 2 0 0 0 2 2h12a2 2 0 0 0 2-2v-2'

/** @type {Strings} */
const PATHS = {
	access: 'M12 3l7.5 3v5.5c0 4.5-3 8-7.5 9.5-4.5-1.5-7.5-5-7.5-9.5V6zM9 12l2 2 4-4',
	alert:
		'M10.3 4.5L2.8 17.5a2 2 0 0 0 1.7 3h15a2 2 0 0 0 1.7-3L13.7 4.5a2 2 0 0 0-3.4 0zM12 9.5v4M12 17v.01',
	archive: 'M3 4h18v4H3zM5 8v11a1 1 0 0 0 1 1h12a1 1 0 0 0 1-1V8M10 12h4',
	ban: `${CIRCLE}M5.6 5.6l12.8 12.8`,
	bucket:
		'M4 6.5C4 5 7.6 4 12 4s8 1 8 2.5S16.4 9 12 9 4 8 4 6.5zM4 6.5l2 12c.2 1.2 2.8 2 6 2s5.8-.8 6-2l2-12',
	check: 'M5 12.5l4.5 4.5L19 7.5',
	'chevron-down': 'M6 9l6 6 6-6',
	'chevron-left': 'M15 6l-6 6 6 6',
	'chevron-right': 'M9 6l6 6-6 6',
	clock: `${CIRCLE}M12 7v5l3 2`,
	close: 'M6 6l12 12M18 6L6 18',
	copy: 'M10 8h9a1 1 0 0 1 1 1v10a1 1 0 0 1-1 1H9a1 1 0 0 1-1-1V9a1 1 0 0 1 1-1zM16 8V5a1 1 0 0 0-1-1H5a1 1 0 0 0-1 1v10a1 1 0 0 0 1 1h3',
	download: `${TRAY}M12 4v11M7.5 10.5L12 15l4.5-4.5`,
	edit: 'M4 20l1-4L16.5 4.5a2.1 2.1 0 0 1 3 3L8 19zM14.5 6.5l3 3',
	error: `${CIRCLE}M12 7.5v5.5M12 16.5v.01`,
	eye: 'M2.5 12S6 5.5 12 5.5s9.5 6.5 9.5 6.5-3.5 6.5-9.5 6.5S2.5 12 2.5 12zM12 9.5a2.5 2.5 0 1 0 0 5a2.5 2.5 0 0 0 0-5z',
	file: SHEET,
	folder: 'M3 7a2 2 0 0 1 2-2h4l2 2.5h8a2 2 0 0 1 2 2V17a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2z',
	globe: `${CIRCLE}M3 12h18M12 3c-5 5-5 13 0 18M12 3c5 5 5 13 0 18`,
	history: 'M4 12a8 8 0 1 0 2.5-5.8L4 8.5M4 4v4.5h4.5M12 8v4l2.5 2',
	image:
		'M5 4h14a1 1 0 0 1 1 1v14a1 1 0 0 1-1 1H5a1 1 0 0 1-1-1V5a1 1 0 0 1 1-1zM4 17l5-5 4 4 2-2 5 5M15 8.5v.01',
	info: `${CIRCLE}M12 11v5.5M12 7.5v.01`,
	key: 'M8 11a4.5 4.5 0 1 0 0 9a4.5 4.5 0 0 0 0-9zM11.3 12.3L20 3.5M16.5 7l3 3',
	link: 'M10 14a4 4 0 0 0 5.7 0l3.3-3.3A4 4 0 0 0 13.3 5L12 6.3M14 10a4 4 0 0 0-5.7 0L5 13.3A4 4 0 0 0 10.7 19l1.3-1.3',
	lock: 'M6 11h12a1 1 0 0 1 1 1v7a1 1 0 0 1-1 1H6a1 1 0 0 1-1-1v-7a1 1 0 0 1 1-1zM8 11V8a4 4 0 0 1 8 0v3',
	logo: 'M12 3l8.5 4.5L12 12 3.5 7.5zM3.5 12l8.5 4.5 8.5-4.5M3.5 16.5L12 21l8.5-4.5',
	monitor: 'M4 4h16a1 1 0 0 1 1 1v10a1 1 0 0 1-1 1H4a1 1 0 0 1-1-1V5a1 1 0 0 1 1-1zM8 20h8M12 16v4',
	moon: 'M20 14.5A8.5 8.5 0 0 1 9.5 4 8.5 8.5 0 1 0 20 14.5z',
	ok: `${CIRCLE}M8 12.5l2.8 2.7L16 9.5`,
	operations:
		'M4 7h9M17 7h3M4 17h3M11 17h9M15 5a2 2 0 1 0 0 4a2 2 0 0 0 0-4zM9 15a2 2 0 1 0 0 4a2 2 0 0 0 0-4z',
	overview: 'M3 12h4l3-7.5 4 15 3-7.5h4',
	play: 'M7 4.5v15L19 12z',
	plus: 'M12 5v14M5 12h14',
	refresh: 'M20 12a8 8 0 1 1-2.5-5.8L20 8.5M20 4v4.5h-4.5',
	search: 'M11 4a7 7 0 1 0 0 14a7 7 0 0 0 0-14zM16 16l4.5 4.5',
	server: 'M4 4h16v6.5H4zM4 13.5h16V20H4zM7.5 7.25v.01M7.5 16.75v.01',
	'sign-out': 'M10 4H6a2 2 0 0 0-2 2v12a2 2 0 0 0 2 2h4M10 12h10M16 8l4 4-4 4',
	sum: 'M18 8V5H6l6.5 7L6 19h12v-3',
	sun: 'M12 8a4 4 0 1 0 0 8a4 4 0 0 0 0-8zM12 2.5v2M12 19.5v2M2.5 12h2M19.5 12h2M5.3 5.3l1.4 1.4M17.3 17.3l1.4 1.4M5.3 18.7l1.4-1.4M17.3 6.7l1.4-1.4',
	trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5',
	upload: `${TRAY}M12 15V4M7.5 8.5L12 4l4.5 4.5`,
	user: 'M12 4a4 4 0 1 0 0 8a4 4 0 0 0 0-8zM4.5 20.5c.8-3.3 3.7-5 7.5-5s6.7 1.7 7.5 5'
}

/**
 * A decorative icon: the text beside it carries the meaning.
 * @type {(name: string) => SVGSVGElement}
 */
export function icon(name) {
	const d = PATHS[name]
	if (!d) throw new Error(`There is no icon named ${name}.`)
	return svg('svg', {class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': true}, svg('path', {d}))
}
