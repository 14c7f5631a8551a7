// The buckets that the key can see: all with admin:ListBuckets, otherwise its account's.

import {
	admin,
	ANY_NAME,
	badge,
	button,
	bytes,
	can,
	children,
	childText,
	count,
	dateTime,
	div,
	emptyState,
	h,
	hasCode,
	icon,
	link,
	load,
	muted,
	notice,
	pagedTable,
	pageHeader,
	permittedActions,
	replace,
	s3Xml,
	span,
	userText
} from '../../lib/index.js'
import {createBucket, openBucket} from './create.js'
import {publicMark} from './public-mark.js'
import {reachableBuckets} from './reachable.js'
import {hasSettings} from './sections.js'
import {BUILT_IN_USER, quotaShare} from './usage.js'

/** @typedef {{name: string, created: number, usage?: Usage, prefix?: string}} Bucket */
/** @typedef {{buckets: Bucket[], next?: string}} Listing */

const CREATION = ['CreateBucket', 'PutBucketVersioning', 'PutBucketObjectLockConfiguration']
const PAGES_MAX = 100
const CHECKS_IN_FLIGHT = 4

/** @type {(readPage: (after?: string) => Promise<Listing>) => Promise<Listing>} */
async function readPages(readPage) {
	const all = await readPage()
	for (let pages = 1; all.next && pages < PAGES_MAX; pages += 1) {
		const page = await readPage(all.next)
		all.buckets.push(...page.buckets)
		all.next = page.next
	}
	return all
}

/** @type {(owner: string | null, signal: AbortSignal) => Promise<Listing>} */
async function readBuckets(owner, signal) {
	if (can('admin:ListBuckets')) {
		return readPages(async (after = '') => {
			const query = {after, ...(owner ? {owner} : {})}
			/** @type {{buckets: Usage[], next?: string}} */
			const {buckets, next} = await admin('GET', '/buckets', {query, signal})
			const rows = buckets.map(usage => ({
				name: usage.name,
				created: usage.createdMilliseconds,
				usage
			}))
			return {buckets: rows, next}
		})
	}
	return readPages(async after => {
		const query = {'max-buckets': '1000', ...(after ? {'continuation-token': after} : {})}
		const root = await s3Xml({query, signal})
		const buckets = children(children(root, 'Buckets')[0], 'Bucket').map(bucket => ({
			name: childText(bucket, 'Name') ?? '',
			created: Date.parse(childText(bucket, 'CreationDate') ?? '')
		}))
		return {buckets, next: childText(root, 'ContinuationToken')}
	})
}

/**
 * Such a cell costs a request, so only the rows on screen get one, a few at a time.
 * @param {string} placeholder
 * @param {(bucket: string) => Promise<HTMLElement | null>} produce
 * @returns {(bucket: Bucket) => HTMLElement}
 */
function lazyCells(placeholder, produce) {
	const lanes = Array.from({length: CHECKS_IN_FLIGHT}, () => Promise.resolve())
	/** @type {Map<string, HTMLElement | null>} */
	const known = new Map()
	let turn = 0
	return ({name}) => {
		const cell = h('span', null, known.get(name) ?? muted('span', placeholder))
		turn = (turn + 1) % lanes.length
		// A timer, so that the cell is on the page by then.
		const ready = Promise.all([lanes[turn], new Promise(resolve => setTimeout(resolve))])
		lanes[turn] = ready.then(async () => {
			if (!cell.isConnected) return
			if (!known.has(name)) known.set(name, await produce(name))
			replace(cell, known.get(name))
		})
		return cell
	}
}

/** @param {Bucket} bucket */
function nameCell({name, usage, prefix = ''}) {
	// Admin rights give no access to another account's objects.
	const section = usage && usage.owner !== BUILT_IN_USER ? 'settings' : 'objects'
	const href = link(['buckets', name, section], {prefix})
	return div(
		'row',
		span(
			'bucket-name',
			icon('bucket'),
			h('a', {href}, userText(prefix ? `${name}/${prefix}` : name))
		),
		usage?.versioning === 'enabled' && badge(usage.hasObjectLock ? 'Object lock' : 'Versioned'),
		usage && quotaShare(usage) >= 1 && badge('Quota reached', 'warn')
	)
}

/** @type {(name: string, signal: AbortSignal) => Promise<HTMLElement | null>} */
async function settingsLink(name, signal) {
	if (!(await hasSettings({bucket: name, signal}))) return null
	const href = link(['buckets', name, 'settings'])
	const props = {href, class: 'button ghost icon-only', title: 'Settings'}
	return h('a', {...props, 'aria-label': `Settings of ${name}`}, icon('operations'))
}

/**
 * @param {Bucket[]} rows
 * @param {AbortSignal} signal
 */
function bucketTable(rows, signal) {
	/** @type {(bucket: Bucket) => string} */
	const more = ({usage}) => (usage?.isCounting ? '+' : '')
	/** @type {Column<Bucket>[]} */
	const usageColumns = [
		['Owner', row => userText(row.usage?.owner ?? ''), 'secondary'],
		['Objects', row => count(row.usage?.objects ?? 0) + more(row), 'numeric secondary'],
		['Size', row => bytes(row.usage?.bytes ?? 0) + more(row), 'numeric']
	]
	return pagedTable({
		caption: 'Buckets',
		rows,
		view: {filter: '', page: 0},
		text: row => `${row.name} ${row.usage?.owner ?? ''}`,
		columns: [
			['Name', nameCell],
			['Access', lazyCells('Checking…', bucket => publicMark({bucket, signal}, false))],
			...(rows[0].usage ? usageColumns : []),
			['Created', row => dateTime(row.created), 'secondary'],
			['', lazyCells('', name => settingsLink(name, signal))]
		]
	})
}

/** @type {(main: HTMLElement, query: URLSearchParams, signal: AbortSignal) => Promise<void>} */
export async function renderList(main, query, signal) {
	const owner = can('admin:ListBuckets') ? query.get('owner') : null
	const may = await permittedActions({bucket: ANY_NAME, isNew: true, signal}, CREATION)
	const create = button('Create bucket', {
		kind: 'primary',
		icon: 'plus',
		onclick: () => createBucket(may)
	})
	const open = button('Open by name', {onclick: openBucket})
	const subtitle = owner && [
		'Owned by ',
		userText(owner),
		' · ',
		h('a', {href: link(['buckets'])}, 'Show all')
	]
	const body = div('stack')
	const href = link(['buckets'], {show: 'deleted'})
	const deleted = can('admin:UndoChanges') && h('a', {class: 'button', href}, 'Deleted buckets')
	const actions = [deleted, !can('admin:ListBuckets') && open, may.CreateBucket && create]
	replace(main, pageHeader({title: 'Buckets', subtitle, actions}), body)
	load(body, signal, async () => {
		try {
			const {buckets, next} = await readBuckets(owner, signal)
			if (buckets.length === 0) {
				const text = 'A bucket holds objects, with its own access rules and versioning.'
				return emptyState('bucket', 'No buckets yet', text)
			}
			const cut = `Only the first ${count(buckets.length)} buckets are listed.`
			return [next && notice('info', null, cut), bucketTable(buckets, signal)]
		} catch (error) {
			if (!hasCode(error, 'AccessDenied') || can('admin:ListBuckets')) throw error
			const reachable = await reachableBuckets(signal)
			const note = 'This key may not list all buckets. If one is missing, open it by name.'
			if (reachable.length > 0) return [bucketTable(reachable, signal), muted('p', note)]
			return emptyState(
				'lock',
				'This key cannot list buckets',
				'Open a bucket by its name. The administrator who issued the key knows which one.',
				button('Open a bucket', {kind: 'primary', onclick: openBucket})
			)
		}
	})
}
