// A view that follows one route of the admin API.

import { admin, isAbort } from '../../lib/api.js';
import { h, replace } from '../../lib/dom.js';
import { errorState, loadingState, poll } from '../../lib/ui.js';

const POLL_MILLISECONDS = 3000;

/** @type {(control: Element) => string | null} */
const nameOf = (control) => control.getAttribute('aria-label') ?? control.textContent;

/**
 * Polls `path`, and shows the response or the error. A view that has not changed is left alone, and
 * one that has keeps the keyboard focus.
 * @param {AbortSignal} signal
 * @param {string} path
 * @param {(response: any) => Child} view
 * @returns {{element: HTMLElement, refresh: () => Promise<void>}}
 */
export function live(signal, path, view) {
	const element = h('div', { class: 'operations-live' }, loadingState());
	let shown = '';
	let latest = 0;
	const refresh = async () => {
		latest += 1;
		const attempt = latest;
		const next = h('div');
		try {
			replace(next, view(await admin('GET', path, { signal })));
		} catch (error) {
			if (isAbort(error)) return;
			replace(next, errorState(error, refresh));
		}
		if (attempt !== latest || next.textContent === shown) return;
		shown = next.textContent;
		const { activeElement } = document;
		const focused = activeElement && element.contains(activeElement) && nameOf(activeElement);
		element.replaceChildren(...next.childNodes);
		const successor = [...element.querySelectorAll('button')].find(
			(one) => nameOf(one) === focused,
		);
		successor?.focus({ preventScroll: true });
	};
	poll(signal, POLL_MILLISECONDS, refresh);
	return { element, refresh };
}
