// Backups of the catalogue.

import {
	admin,
	badge,
	button,
	bytes,
	can,
	card,
	dateTime,
	div,
	emptyState,
	h,
	muted,
	notice,
	table,
	toast,
	userText,
} from '../../lib/index.js';
import { live } from './live.js';

const ROWS_MAX = 10;
const TONES = /** @type {const} */ ({ running: 'info', complete: 'ok', failed: 'danger' });

/** @type {(signal: AbortSignal) => HTMLElement} */
export function backupsCard(signal) {
	const onclick = async () => {
		await admin('POST', '/backups/start');
		toast('The backup has started.');
		await refresh();
	};
	const start = button('Start backup', { icon: 'play', disabled: true, onclick });
	const { element, refresh } = live(signal, '/backups', (list) => {
		start.disabled = list.configuredTarget === undefined;
		return view(list);
	});
	const subtitle = 'The catalogue and small objects, not the chunks on the storage nodes.';
	return card({ title: 'Backups', subtitle, actions: can('admin:StartBackup') && start }, element);
}

/** @type {(list: {backups: Backup[], configuredTarget?: string}) => Child} */
function view({ backups, configuredTarget }) {
	const target = configuredTarget
		? muted('p', 'New backups go to ', h('code', null, userText(configuredTarget)))
		: notice(
				'info',
				'This gateway has no backup target',
				['Set ', h('code', null, 'BACKUP_TARGET'), ' on the gateways, or run '],
				[h('code', null, 'dstnode backup create --to LOCATION'), '.'],
			);
	if (backups.length === 0) {
		return [target, configuredTarget && emptyState({ icon: 'archive', title: 'No backups yet' })];
	}
	return [
		target,
		table({
			caption: 'Backups, newest first',
			rows: backups.slice(-ROWS_MAX).reverse(),
			columns: [
				{ label: 'Started', cell: (backup) => dateTime(backup.createdMilliseconds) },
				{ label: 'State', cell: state },
				{
					label: 'Kind',
					cell: (backup) => (backup.isScheduled ? 'scheduled' : 'manual'),
					secondary: true,
				},
				{ label: 'Target', cell: (backup) => userText(backup.target), secondary: true },
				{
					label: 'Size',
					cell: (backup) => (backup.bytes > 0 ? bytes(backup.bytes) : '—'),
					numeric: true,
				},
			],
		}),
		backups.length > ROWS_MAX &&
			muted('p', h('code', null, 'dstnode backup list'), ` shows all ${backups.length}.`),
	];
}

/** @type {(backup: Backup) => Child} */
function state({ state, failure }) {
	return [badge(state, TONES[state]), failure && div('muted', userText(failure))];
}
