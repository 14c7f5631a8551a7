// The versions of an object.

import {
	badge,
	bytes,
	card,
	confirmAction,
	dateTime,
	div,
	h,
	hasCode,
	load,
	muted,
	p,
	permitted,
	rowAction,
	table,
	toast,
	userText
} from '../../lib/index.js'
import {copyOntoKey} from './copy.js'
import {confirmDeleteVersion, UNDO_TERMS} from './delete.js'
import {headObject} from './head.js'
import {download} from './links.js'
import {listVersions} from './listing.js'
import {versionNeeds} from './needs.js'
import {pager} from './pager.js'
import {objectLink} from './paths.js'

/** @typedef {Entry & {may: Record<string, boolean>}} Row */

export const PAGE_SIZE = 20

/** @type {(bucket: string, entry: Row, versioning: Versioning) => Promise<boolean>} */
function confirmRestore(bucket, {key, version, modified}, versioning) {
	const action = async () => {
		const source = {bucket, key, version}
		await copyOntoKey(source, await headObject(source))
		toast('Version restored.')
	}
	const isSafe = versioning === 'Enabled'
	const text = [
		p(
			`A copy of the version from ${dateTime(modified)} becomes the current `,
			userText(key),
			'. It keeps the metadata and tags, but not the ACL or lock.'
		),
		p(
			isSafe
				? 'The other versions stay.'
				: `While versioning is suspended, this replaces the version “null”. ${UNDO_TERMS}`
		)
	]
	return confirmAction({
		title: 'Restore this version?',
		text,
		submit: 'Restore',
		danger: !isSafe,
		action
	})
}

/**
 * @param {Address} address
 * @param {Row[]} rows
 * @param {Versioning} versioning
 * @param {() => unknown} onchange
 */
function versionTable({bucket, key, version: shown, withDeleted}, rows, versioning, onchange) {
	/** @param {Row} entry */
	const when = ({kind, version, modified, isLatest, may}) => {
		const href = objectLink({bucket, key, version: isLatest ? undefined : version, withDeleted})
		const isShown = shown ? shown === version : isLatest
		return div(
			'row',
			kind === 'marker' || isShown || !(may.read || isLatest)
				? dateTime(modified)
				: h('a', {href}, dateTime(modified)),
			kind === 'marker' ? badge('Delete marker', 'warn') : isLatest && badge('Current', 'ok')
		)
	}
	/** @param {Row} entry */
	const actions = entry => {
		const {kind, version, isLatest, may} = entry
		/** @type {(label: string, icon: string, onclick: () => unknown) => HTMLElement} */
		const action = (label, icon, onclick) => rowAction(label, icon, `version ${version}`, onclick)
		const restore = async () => (await confirmRestore(bucket, entry, versioning)) && onchange()
		return div(
			'actions',
			kind === 'object' && !isLatest && may.copy && action('Restore', 'history', restore),
			kind === 'object' &&
				may.read &&
				action('Download', 'download', () => download({bucket, key, version})),
			may.remove &&
				action(
					'Delete',
					'trash',
					async () => (await confirmDeleteVersion(bucket, entry)) && onchange()
				)
		)
	}
	/** @type {Column<Row>[]} */
	const columns = [
		['Written', when],
		[
			'ID',
			({version = ''}) => h('span', {class: 'mono', title: version}, version.slice(-8)),
			'secondary'
		],
		['Size', ({kind, size}) => kind === 'object' && bytes(size), 'numeric secondary'],
		['', actions]
	]
	return table({caption: 'Versions', columns, rows})
}

/**
 * @param {Address} address
 * @param {Versioning} versioning
 * @param {() => unknown} onchange
 * @param {AbortSignal} signal
 */
export function versionsCard(address, versioning, onchange, signal) {
	const content = div('stack')
	/** @type {string[]} */
	let cursors = []
	/** @param {string[]} target */
	const go = target => {
		cursors = target
		return reload()
	}
	/** @type {Reload} */
	const reload = load(content, signal, async () => {
		const listing = {
			bucket: address.bucket,
			prefix: address.key,
			limit: PAGE_SIZE,
			cursor: cursors.at(-1),
			signal
		}
		try {
			const {entries, next} = await listVersions(listing)
			const needs = entries.map(({version}) => versionNeeds({...address, version}))
			const rights = await permitted(listing, needs)
			const rows = entries.map((entry, i) => ({...entry, may: rights[i]}))
			const list =
				entries.length > 0
					? versionTable(address, rows, versioning, onchange)
					: muted('p', 'No versions.')
			return [list, pager(cursors, next, go)]
		} catch (error) {
			if (!hasCode(error, 'AccessDenied')) throw error
			return muted('p', `This key may not list versions. ${error.remedy}`)
		}
	})
	return card({title: 'Versions'}, content)
}
