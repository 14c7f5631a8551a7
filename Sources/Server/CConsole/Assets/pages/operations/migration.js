// The progress of a migration from another store.

import {
	admin,
	badge,
	button,
	bytes,
	can,
	card,
	code,
	count,
	dateTime,
	dialog,
	div,
	facts,
	muted,
	notice,
	pagedTable,
	plural,
	progress,
	strong,
	table,
	userText,
	withCommands
} from '../../lib/index.js'
import {live} from './live.js'

const ROWS_MAX = 50
/** @type {Strings} */
const ADVICE = {
	none: 'Move in from MinIO or another S3 store with `dstnode migrate start`.',
	starting: 'Do not switch clients yet.',
	running: 'Keep the source running until `dstnode migrate finish` succeeds.',
	cancelled: 'The buckets may be incomplete. Keep the source.'
}

/** @param {MigrationSize} [size] */
const amount = size => (size ? `${plural(size.versions, 'version')}, ${bytes(size.bytes)}` : '—')

/** @type {(label: string, done: MigrationSize, total?: MigrationSize) => Child} */
function compared(label, done, total) {
	if (!total) return amount(done)
	// Either the number or the size of the versions can dominate the time.
	const share = total.versions ? Math.min(1, done.versions / total.versions) : 1
	const value = Math.floor(
		50 * (share + (total.bytes ? Math.min(1, done.bytes / total.bytes) : share))
	)
	return div('line nowrap', progress({label, value}), `${value} %`)
}

/** @param {AbortSignal} signal */
async function showFailures(signal) {
	/** @type {MigrationFailures} */
	const {count: total, failures: rows} = await admin('GET', '/migration/failures', {signal})
	/** @param {(typeof rows)[0]} row */
	const describe = ({bucket, key, version, reason}) =>
		div(
			'lines',
			strong(userText(key ? `${bucket}/${key}` : `All of ${bucket}`)),
			version && div('hint', 'Version ', userText(version)),
			userText(reason)
		)
	dialog(
		{title: 'Not copied', wide: true},
		total > rows.length && muted('p', `${count(total - rows.length)} more are not listed.`),
		pagedTable({
			caption: 'Failures',
			rows,
			view: {filter: '', page: 0},
			text: row => Object.values(row).join(' '),
			columns: [['Object', describe]]
		})
	)
}

/** @param {MigrationBucket[]} buckets */
function bucketTable(buckets) {
	/** @param {MigrationBucket} row */
	const urgency = row => (row.problem || row.failures ? 2 : Math.sign(row.omissions.length))
	/** @param {MigrationBucket} row */
	const name = ({name, problem, omissions}) =>
		div(
			'lines',
			strong(userText(name)),
			problem && notice('warn', null, userText(problem)),
			omissions.map(one => div('hint', userText(`Not carried over: ${one.subject}: ${one.reason}`)))
		)
	return [
		table({
			caption: 'Migrated buckets',
			rows: buckets.toSorted((a, b) => urgency(b) - urgency(a)).slice(0, ROWS_MAX),
			columns: [
				['Bucket', name],
				['At the source', row => amount(row.total), 'numeric secondary'],
				['Compared', row => compared(row.name, row.compared, row.total)],
				['Copied', row => amount(row.copied), 'numeric secondary'],
				['Failed', row => count(row.failures), 'numeric']
			]
		}),
		buckets.length > ROWS_MAX && muted('p', code('dstnode migrate status'), ' shows all buckets.')
	]
}

/** @param {AbortSignal} signal */
export function migrationCard(signal) {
	const {element, refresh} = live(signal, '/migration', view)

	/** @type {(migration: Migration) => Child} */
	function view({state, isPaused, waitingReason, pass, lastPass, failures, total, ...rest}) {
		const advice = ADVICE[state] && muted('p', withCommands(ADVICE[state]))
		if (state === 'none') return advice
		const {buckets = [], bytesPerSecondLimit: limit, completeAsOfMilliseconds: asOf} = rest
		const isCopying = ['starting', 'running', 'finishing'].includes(state)
		const verb = isPaused ? 'Resume' : 'Pause'
		const onclick = () => admin('POST', `/migration/${verb.toLowerCase()}`).then(refresh)
		return [
			div(
				'row setting-state',
				badge(isCopying && isPaused ? 'paused' : state, isPaused || failures ? 'warn' : 'info'),
				userText(`from ${rest.source}`),
				failures > 0 &&
					can() &&
					button(`Show ${plural(failures, 'failure')}`, {
						icon: 'alert',
						onclick: () => showFailures(signal)
					}),
				isCopying && can() && button(`${verb} migration`, {onclick})
			),
			waitingReason && notice('warn', 'The migration is waiting', withCommands(waitingReason)),
			facts([
				['At the source', amount(total)],
				['Copied', amount(rest.copied)],
				isCopying && [
					'Rate',
					`${bytes(rest.rate.bytes)}/s${limit ? `, limited to ${bytes(limit)}/s` : ''}`
				],
				lastPass && [
					`Pass ${lastPass.number}`,
					`${count(lastPass.changes)} changed, ${count(lastPass.failures)} failed`
				],
				pass && [`Pass ${pass.number}`, compared('Pass', pass.compared, total)],
				['Complete as of', dateTime(asOf ?? NaN)]
			]),
			buckets.length > 0 && bucketTable(buckets),
			advice
		]
	}

	return card({title: 'Migration'}, element)
}
