// The list of buckets, and the sections of a bucket's settings.

import { div, emptyState, h, link, replace, tabs } from '../../lib/index.js';
import { corsRules } from './cors.js';
import { generalSettings } from './general.js';
import { bucketHeader } from './header.js';
import { lifecycleRules } from './lifecycle.js';
import { renderList } from './list.js';
import { accessSettings } from './public-access.js';
import { ruleList } from './rule-list.js';
import { readSections } from './sections.js';

/** @type {Record<string, string>} */
const SECTIONS = { general: 'General', policy: 'Policy', lifecycle: 'Lifecycle', cors: 'CORS' };

/**
 * @param {HTMLElement} main
 * @param {Route} route
 */
export async function render(main, { parts, query, signal }) {
	const bucket = parts[1];
	if (bucket === undefined) {
		await renderList(main, query, signal);
		return;
	}
	const { may, names } = await readSections({ bucket, signal });
	const section = parts[3] ?? names[0] ?? 'general';
	const scope = { bucket, signal, may };
	const header = h('div');
	const drawHeader = () => replace(header, bucketHeader(bucket, 'settings', signal));
	const content = () => {
		if (Object.hasOwn(SECTIONS, section) && !names.includes(section))
			return emptyState({ icon: 'lock', title: 'This key may not read these settings' });
		if (section === 'general') return generalSettings(scope);
		if (section === 'policy') return accessSettings(scope, drawHeader);
		if (section === 'lifecycle')
			return ruleList(scope, lifecycleRules, may.PutLifecycleConfiguration);
		if (section === 'cors') return ruleList(scope, corsRules, may.PutBucketCORS);
		return emptyState({ icon: 'search', title: 'Page not found', text: 'Choose a section.' });
	};
	const items = names.map((name) => ({
		label: SECTIONS[name],
		href: link(['buckets', bucket, 'settings', name]),
		current: name === section,
	}));
	drawHeader();
	const body = div('stack', content());
	replace(main, header, div('settings', tabs(items, 'Settings'), body));
}
