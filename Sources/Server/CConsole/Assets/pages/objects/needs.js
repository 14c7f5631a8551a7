// The permissions that the controls of folders and objects need.

import {ANY_NAME, uriEncode} from '../../lib/index.js'
import {copySource} from './copy.js'
import {SCAN_PAGE_SIZE} from './scan.js'

/** @type {(prefix: string, rest: string) => Check[]} */
const versionList = (prefix, rest) => [
	{action: 'ListBucketVersions', query: `prefix=${uriEncode(prefix)}&${rest}`}
]

/** @param {string} prefix @param {number} limit */
export const folderNeeds = (prefix, limit) => ({
	upload: [{action: 'PutObject', key: prefix + ANY_NAME, headers: {'if-none-match': '*'}}],
	createFolder: [{action: 'PutObject', key: `${prefix}${ANY_NAME}/`}],
	listDeleted: versionList(prefix, `delimiter=/&max-keys=${limit}`),
	listAll: [
		{action: 'ListBucket', query: `prefix=${uriEncode(prefix)}&max-keys=${SCAN_PAGE_SIZE}`}
	],
	read: [{action: 'GetObject', key: prefix + ANY_NAME}],
	restore: [{action: 'DeleteObjectVersion', key: prefix + ANY_NAME}]
})

/** @param {Entry} entry */
export const entryNeeds = ({kind, key}) => ({
	read:
		kind === 'marker' ? [] : [{action: 'GetObject', key: kind === 'folder' ? key + ANY_NAME : key}],
	remove: [{action: 'DeleteObject', key: kind === 'folder' ? key + ANY_NAME : key}]
})

/** @param {Address} address */
export function versionNeeds(address) {
	const {key, version: versionId} = address
	const read = [{action: 'GetObject', key, versionId}]
	const headers = {'x-amz-copy-source': copySource(address)}
	const copy = [...read, {action: 'PutObject', key, headers}]
	return {read, copy, remove: [{action: 'DeleteObject', key, versionId}]}
}

/** @param {Address} address @param {number} limit */
export function objectNeeds(address, limit) {
	const {key, version: versionId} = address
	return {
		...versionNeeds(address),
		readTags: [{action: 'GetObjectTagging', key, versionId}],
		editTags: [{action: 'PutObjectTagging', key, versionId}],
		readRetention: [{action: 'GetObjectRetention', key, versionId}],
		editRetention: [{action: 'PutObjectRetention', key, versionId}],
		readHold: [{action: 'GetObjectLegalHold', key, versionId}],
		editHold: [{action: 'PutObjectLegalHold', key, versionId}],
		listVersions: versionList(key, `max-keys=${limit}`)
	}
}
