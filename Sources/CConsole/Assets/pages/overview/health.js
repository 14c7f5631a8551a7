// The cluster's verdict and headline figures. The gateway decides what is a problem.

import { bytes, count, duration, h, icon, muted, plural, stat, visible } from '../../lib/index.js';

/**
 * @param {string} text A message in which commands are between backticks.
 * @returns {Child}
 */
export function withCommands(text) {
	return visible(text)
		.split(/`([^`]+)`/)
		.map((part, i) => (i % 2 === 1 ? h('code', null, part) : part));
}

/** @type {(status: Status) => {tone: string, symbol: string, title: string, text: string}} */
function verdict({ health, isStale, failuresTolerated: spare }) {
	if (health.isHealthy) {
		const text = 'Every range has a leader, and every partition is complete.';
		return { tone: 'ok', symbol: 'ok', title: 'The cluster is healthy', text };
	}
	if (isStale || (spare?.coordinators ?? 0) < 0) {
		const text = 'Requests fail until this gateway reaches a majority of the coordinators.';
		return { tone: 'danger', symbol: 'error', title: 'The cluster has no quorum', text };
	}
	if ((spare?.storageNodes ?? 0) < 0) {
		const text = 'Too many storage nodes are down. Start them again, with their disks.';
		return { tone: 'danger', symbol: 'error', title: 'Some objects cannot be read', text };
	}
	const title = `${plural(health.problems.length, 'problem needs', 'problems need')} attention`;
	return { tone: 'warn', symbol: 'alert', title, text: '' };
}

/** @type {(status: Status) => HTMLElement} */
export function healthPanel(status) {
	const { tone, symbol, title, text } = verdict(status);
	const problems = status.health.problems.map((problem) =>
		h(
			'li',
			null,
			h('p', { class: 'problem' }, withCommands(problem.text)),
			problem.remedy && muted('p', withCommands(problem.remedy)),
		),
	);
	return h(
		'section',
		{ class: `card health tone-${tone}`, 'aria-label': 'Health' },
		h('header', null, icon(symbol), h('h2', null, title), text && muted('p', text)),
		problems.length > 0 && h('ul', null, problems),
	);
}

/**
 * @param {string} label
 * @param {number | undefined} spare
 * @param {string} consequence What the next failure beyond that number brings.
 */
function tolerance(label, spare, consequence) {
	if (spare === undefined) return stat({ label, value: '—', hint: 'Not known now' });
	if (spare < 0)
		return stat({ label, value: 'Exceeded', hint: 'Too many are down', tone: 'danger' });
	const value = spare === 0 ? 'None can fail' : `${count(spare)} can fail`;
	return stat({ label, value, hint: `without ${consequence}`, tone: spare ? undefined : 'warn' });
}

/** @type {(backup: Status['backup']) => HTMLElement} */
function lastBackup(backup) {
	const label = 'Last backup';
	if (!backup) return stat({ label, value: '—', hint: 'Not known now' });
	const tone = backup.problems.length > 0 ? 'warn' : undefined;
	if (backup.ageSeconds === undefined) {
		return stat({ label, value: 'Never', hint: 'Start one in Operations', tone });
	}
	// Whole minutes, so that the figure does not change with every poll.
	const minutes = Math.floor(backup.ageSeconds / 60);
	const value = minutes === 0 ? 'Just now' : `${duration(minutes * 60)} ago`;
	const size = backup.lastGood?.bytes;
	return stat({ label, value, hint: size ? `${bytes(size)} of metadata` : 'Metadata only', tone });
}

/** @type {(status: Status) => HTMLElement[]} */
export function figures({ usage, space, failuresTolerated, backup }) {
	return [
		stat({
			label: 'Stored',
			value: usage ? bytes(usage.bytes) : '—',
			hint: usage ? `in ${plural(usage.objects, 'object')}` : 'Not known now',
		}),
		stat({
			label: 'Space for objects',
			value: space ? bytes(space.usableBytes) : '—',
			hint: space ? `${bytes(space.freeBytes)} free on disks` : 'Not known now',
		}),
		tolerance('Storage nodes', failuresTolerated?.storageNodes, 'losing data'),
		tolerance('Coordinators', failuresTolerated?.coordinators, 'losing the quorum'),
		lastBackup(backup),
	];
}
