// Moves through the pages of a listing, which S3 can only continue forwards.

import {button, count, div, muted} from '../../lib/index.js'

/**
 * @param {string[]} cursors Those of the pages after the first, up to the current one.
 * @param {string | undefined} next
 * @param {(cursors: string[]) => Promise<void>} go
 * @returns {HTMLElement | null} Null if there is only one page.
 */
export function pager(cursors, next, go) {
	if (cursors.length === 0 && !next) return null
	/** @type {(label: string, icon: string, target: string[] | null) => HTMLElement} */
	const step = (label, icon, target) =>
		button(label, {
			icon,
			iconOnly: true,
			small: true,
			disabled: !target,
			onclick: () => target && go(target)
		})
	return div(
		'row pager',
		step('Previous page', 'chevron-left', cursors.length > 0 ? cursors.slice(0, -1) : null),
		muted('span', `Page ${count(cursors.length + 1)}`),
		step('Next page', 'chevron-right', next ? [...cursors, next] : null)
	)
}
