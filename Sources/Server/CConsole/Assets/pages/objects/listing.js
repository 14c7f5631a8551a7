// Lists objects and versions, one page a request.

import {ApiError, children, childText, s3Xml} from '../../lib/index.js'

/**
 * @typedef {{bucket: string, prefix: string, delimiter?: string, limit: number, cursor?: string,
 *   signal?: AbortSignal}} Listing
 */

/** @type {Record<string, Entry['kind']>} */
const KINDS = {
	CommonPrefixes: 'folder',
	Contents: 'object',
	Version: 'object',
	DeleteMarker: 'marker'
}

/** @type {(text: string | undefined) => string | undefined} */
const decode = text => text && decodeURIComponent(text.replaceAll('+', ' '))

/**
 * @param {Listing} listing
 * @param {Query} own The parameters of the operation.
 * @returns {Promise<{root: Element, entries: Entry[]}>}
 */
async function list({bucket, prefix, delimiter, limit, signal}, own) {
	const query = {...own, prefix, delimiter, 'max-keys': limit, 'encoding-type': 'url'}
	const root = await s3Xml({bucket, query, signal})
	const entries = [...root.children]
		.filter(element => element.localName in KINDS)
		.map(element => ({
			key: decode(childText(element, 'Key') ?? childText(element, 'Prefix')) ?? '',
			kind: KINDS[element.localName],
			size: Number(childText(element, 'Size') ?? 0),
			modified: Date.parse(childText(element, 'LastModified') ?? ''),
			etag: childText(element, 'ETag'),
			version: childText(element, 'VersionId'),
			isLatest: children(element, 'IsLatest')[0]?.textContent !== 'false'
		}))
	return {root, entries}
}

/** @type {(listing: Listing) => Promise<Page>} */
export async function listObjects(listing) {
	const {root, entries} = await list(listing, {
		'list-type': 2,
		'continuation-token': listing.cursor
	})
	return {entries, next: childText(root, 'NextContinuationToken')}
}

/**
 * The latest version or delete marker of each key. Without a version marker the next page begins
 * at the next key, so a key with many versions takes one page at most.
 * @type {(listing: Listing) => Promise<Page>}
 */
export async function listWithDeleted(listing) {
	const {root, entries} = await list(listing, {versions: '', 'key-marker': listing.cursor})
	const latest = entries.filter(entry => entry.isLatest)
	return {entries: latest, next: decode(childText(root, 'NextKeyMarker'))}
}

/**
 * Every version and delete marker, by key and then newest first.
 * @type {(listing: Listing) => Promise<Page>}
 */
export async function listAllVersions(listing) {
	const [key, version] = JSON.parse(listing.cursor ?? '[]')
	const markers = {'key-marker': key, 'version-id-marker': version}
	const {root, entries} = await list(listing, {versions: '', ...markers})
	const nextKey = decode(childText(root, 'NextKeyMarker'))
	return {
		entries,
		next: nextKey && JSON.stringify([nextKey, childText(root, 'NextVersionIdMarker')])
	}
}

/**
 * Joins the listings of several folders and keys into one. Where they overlap, entries repeat.
 * @param {Selected[]} selection At least one.
 * @param {(listing: Listing) => Promise<Page>} listPage
 * @param {{bucket: string, limit: number}} options
 * @returns {ScanJob['read']}
 */
export function listSelection(selection, listPage, options) {
	return async (position, signal) => {
		const [index, cursor] = JSON.parse(position ?? '[0]')
		const {kind, key} = selection[index]
		const page = await listPage({...options, prefix: key, cursor, signal})
		// As a prefix, an object's key also matches longer keys. They are listed after it.
		const entries = page.entries.filter(entry => kind === 'folder' || entry.key === key)
		if (page.next && entries.length === page.entries.length)
			return {entries, next: JSON.stringify([index, page.next])}
		return {entries, next: index + 1 < selection.length ? JSON.stringify([index + 1]) : undefined}
	}
}

/**
 * A folder's own object is shown only if it has content, or versions that may need deleting.
 * @type {(folder: Folder) => (entry: Entry) => boolean}
 */
export const isShownIn =
	({prefix, withDeleted}) =>
	({kind, key, size}) =>
		kind === 'folder' || key !== prefix || size > 0 || !!withDeleted

/**
 * The versions of one key, newest first.
 * @param {Listing} listing Its prefix is the key.
 * @returns {Promise<Page>}
 */
export async function listVersions(listing) {
	const {prefix: key, cursor} = listing
	const markers = cursor ? {'key-marker': key, 'version-id-marker': cursor} : {}
	const {root, entries} = await list(listing, {versions: '', ...markers})
	const hasMore = decode(childText(root, 'NextKeyMarker')) === key
	return {
		entries: entries.filter(entry => entry.key === key),
		next: hasMore ? childText(root, 'NextVersionIdMarker') : undefined
	}
}

/**
 * @type {(bucket: string, signal: AbortSignal) => Promise<Versioning>}
 * @returns `Unknown` if the request fails, as it does for most restricted keys.
 */
export async function readVersioning(bucket, signal) {
	try {
		const status = childText(await s3Xml({bucket, query: {versioning: ''}, signal}), 'Status')
		return status === 'Enabled' || status === 'Suspended' ? status : 'Off'
	} catch (error) {
		if (error instanceof ApiError) return 'Unknown'
		throw error
	}
}
