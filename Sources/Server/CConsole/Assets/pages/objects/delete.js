// Deletes objects, folders and versions after a confirmation.

import {
	ApiError,
	children,
	childText,
	code,
	confirmAction,
	count,
	h,
	p,
	plural,
	s3Xml,
	toast,
	userText,
	xml
} from '../../lib/index.js'
import {listObjects} from './listing.js'

const BATCH_SIZE = 1000
const NAMES_SHOWN = 5

/** Most keys may not read the bucket's undo window, so this covers both cases. */
export const UNDO_TERMS =
	'If undo is on for this bucket, removed data is kept for a limited time, during which an ' +
	'administrator can bring it back. Otherwise this cannot be undone.'

/** @type {Record<Versioning, string>} */
const CONSEQUENCES = {
	Enabled: 'This bucket keeps versions, so you can restore them under “Show deleted”.',
	Suspended: `Versioning is suspended: objects written while it was off leave no version. ${UNDO_TERMS}`,
	Off: UNDO_TERMS,
	Unknown: 'Unless the bucket keeps versions or has undo on, this cannot be undone.'
}

/** @type {(names: string[]) => HTMLElement} The first few, and the number of the others. */
export function nameList(names) {
	const items = names.slice(0, NAMES_SHOWN).map(name => h('li', null, userText(name)))
	if (names.length > NAMES_SHOWN)
		items.push(h('li', null, `and ${count(names.length - NAMES_SHOWN)} more`))
	return h('ul', {class: 'doomed'}, items)
}

/**
 * Uses DeleteObjects also for one key, since a browser cannot put every key into a URL.
 * @type {(bucket: string, objects: {key: string, version?: string}[]) => Promise<Element[]>}
 * @returns The errors of the objects that remain.
 */
export async function deleteBatch(bucket, objects) {
	if (objects.length === 0) return []
	const items = objects.map(({key, version}) =>
		xml('Object', xml('Key', key), version && xml('VersionId', version))
	)
	const body = String(xml('Delete', xml('Quiet', 'true'), items))
	return children(await s3Xml({method: 'POST', bucket, query: {delete: ''}, body}), 'Error')
}

/**
 * @param {Element[]} errors At least one.
 * @param {'deleted' | 'restored'} verb
 * @param {string} [remedy]
 * @returns {ApiError}
 */
export function refusal([first, ...others], verb, remedy) {
	const subject = `“${childText(first, 'Key')}”${others.length > 0 ? ` and ${count(others.length)} more` : ''}`
	const message = `${subject} could not be ${verb}: ${childText(first, 'Message')}`
	return new ApiError(403, childText(first, 'Code') ?? '', message, remedy)
}

/**
 * Closing the dialog stops the deletion after the batch that is in flight.
 * @param {string} bucket
 * @param {{key: string, kind: string}[]} entries Objects, and folders with all that they contain.
 * @param {Versioning} versioning
 * @returns {Promise<boolean>}
 */
export function confirmDelete(bucket, entries, versioning) {
	const folders = entries.filter(({kind}) => kind === 'folder')
	const objects = entries.filter(({kind}) => kind !== 'folder')
	const status = h('p', {role: 'status'})
	let deleted = 0
	/** @param {{key: string}[]} batch */
	const remove = async batch => {
		const errors = await deleteBatch(
			bucket,
			batch.map(({key}) => ({key}))
		)
		deleted += batch.length - errors.length
		if (deleted > 0) status.textContent = `${plural(deleted, 'object')} deleted so far.`
		if (errors.length > 0) throw refusal(errors, 'deleted')
	}
	const action = async () => {
		await remove(objects)
		objects.length = 0
		for (const {key: prefix} of folders) {
			let cursor
			do {
				const page = await listObjects({bucket, prefix, limit: BATCH_SIZE, cursor})
				if (!status.isConnected) {
					toast(`Stopped after deleting ${plural(deleted, 'object')}.`, 'warn')
					return
				}
				await remove(page.entries)
				cursor = page.next
			} while (cursor)
		}
		toast(`Deleted ${plural(deleted, 'object')}.`)
	}
	const subject = [
		folders.length > 0 && plural(folders.length, 'folder'),
		objects.length > 0 && plural(objects.length, 'object')
	]
	const text = [
		p(
			folders.length > 0 && 'Everything inside a folder is deleted with it. ',
			CONSEQUENCES[versioning]
		),
		nameList(entries.map(({key}) => key)),
		status
	]
	const title = `Delete ${subject.filter(Boolean).join(' and ')}?`
	return confirmAction({
		title,
		text,
		submit: 'Delete',
		typed: folders.length > 0 ? 'delete' : undefined,
		action
	})
}

/**
 * @param {string} bucket
 * @param {Entry} entry A version or a delete marker.
 * @returns {Promise<boolean>}
 */
export function confirmDeleteVersion(bucket, entry) {
	const action = async () => {
		const errors = await deleteBatch(bucket, [entry])
		const remedy =
			'Deleting a version needs its own permission, and no retention or legal hold on it.'
		if (errors.length > 0) throw refusal(errors, 'deleted', remedy)
	}
	const isMarker = entry.kind === 'marker'
	const text = [
		p(code(entry.version), ' of ', userText(entry.key)),
		p(
			!isMarker && `${UNDO_TERMS} `,
			entry.isLatest && 'The version before it, if any, becomes current.'
		)
	]
	const title = isMarker ? 'Remove this delete marker?' : 'Delete this version?'
	return confirmAction({title, text, submit: isMarker ? 'Remove' : 'Delete', action})
}
