// A card that loads one setting. A key may be allowed to read some settings and not others.

import { card, div, load, notice } from '../../lib/index.js';
import { hasCode } from './settings-api.js';

/**
 * @param {AbortSignal} signal
 * @param {boolean} isReadable Otherwise there is no card.
 * @param {{title: string, subtitle: string}} heading
 * @param {(reload: () => Promise<void>) => Promise<Child>} produce
 * @returns {{element?: HTMLElement, reload: () => Promise<void>}}
 */
export function settingCard(signal, isReadable, heading, produce) {
	if (!isReadable) return { reload: async () => {} };
	const body = div('stack');
	/** @type {() => Promise<void>} */
	const reload = load(body, signal, async () => {
		try {
			return await produce(() => reload());
		} catch (error) {
			if (!hasCode(error, 'AccessDenied')) throw error;
			const remedy =
				"Sign in with an unrestricted key of the bucket's owner, or have the owner grant it.";
			return notice('neutral', 'This key may not read this setting', remedy);
		}
	});
	return { element: card(heading, body), reload };
}
