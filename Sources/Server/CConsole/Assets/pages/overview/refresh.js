// What the Overview's panels share to stay current.

import {h, replace} from '../../lib/index.js'

/** Shorter than the default, because the next poll is the retry. */
export const TIMEOUT_MILLISECONDS = 20_000

/**
 * Replaces an element's children only if they differ, so that a text selection survives a poll and
 * screen readers announce only changes.
 * @param {Element} parent
 * @param {...Child} children
 */
export function redraw(parent, ...children) {
	const next = [...h('div', null, children).childNodes]
	const isSame =
		next.length === parent.childNodes.length &&
		next.every((node, i) => node.isEqualNode(parent.childNodes[i]))
	if (!isSame) replace(parent, next)
}
