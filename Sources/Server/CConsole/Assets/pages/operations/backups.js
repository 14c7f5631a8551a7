// Backups.

import {
	admin,
	badge,
	button,
	bytes,
	can,
	card,
	code,
	dateTime,
	div,
	emptyState,
	muted,
	notice,
	table,
	toast,
	userText
} from '../../lib/index.js'
import {live} from './live.js'

const ROWS_MAX = 10
const TONES = /** @type {const} */ ({running: 'info', complete: 'ok', failed: 'danger'})

/** @type {(signal: AbortSignal) => HTMLElement} */
export function backupsCard(signal) {
	const onclick = async () => {
		await admin('POST', '/backups/start')
		toast('The backup has started.')
		await refresh()
	}
	const start = button('Start backup', {icon: 'play', disabled: true, onclick})
	const {element, refresh} = live(signal, '/backups', list => {
		start.disabled = list.configuredTarget === undefined
		return view(list)
	})
	const subtitle = 'A backup without data holds only the catalogue and small objects.'
	return card({title: 'Backups', subtitle, actions: can('admin:StartBackup') && start}, element)
}

/** @type {(list: BackupList) => Child} */
function view({backups, configuredTarget}) {
	const target = configuredTarget
		? muted('p', 'New backups go to ', code(userText(configuredTarget)))
		: notice(
				'info',
				'This gateway has no backup target',
				['Set ', code('BACKUP_TARGET'), ' on the gateways, or run '],
				[code('dstnode backup create --to LOCATION'), '.']
			)
	if (backups.length === 0) {
		return [target, configuredTarget && emptyState('archive', 'No backups yet')]
	}
	return [
		target,
		table({
			caption: 'Backups, newest first',
			rows: backups.slice(-ROWS_MAX).reverse(),
			columns: [
				['Started', backup => dateTime(backup.createdMilliseconds)],
				['State', state],
				['Kind', backup => (backup.isScheduled ? 'scheduled' : 'manual'), 'secondary'],
				['Target', backup => userText(backup.target), 'secondary'],
				['Size', backup => (backup.bytes > 0 ? bytes(backup.bytes) : '—'), 'numeric'],
				['Data', ({data}) => (data ? bytes(data.bytes) : 'none'), 'numeric']
			]
		}),
		backups.length > ROWS_MAX &&
			muted('p', code('dstnode backup list'), ` shows all ${backups.length}.`)
	]
}

/** @type {(backup: Backup) => Child} */
function state({state, failure, data}) {
	if (data?.omittedChunks) failure ??= 'Omits unreadable chunks'
	return [badge(state, TONES[state]), failure && div('muted', userText(failure))]
}
