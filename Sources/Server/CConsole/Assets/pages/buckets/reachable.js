// The buckets of a key that may not call ListBuckets. MinIO's "account info" names them to any key.

import {hasCode, hex, readText, sendSigned, session, sha256, signHeaders} from '../../lib/index.js'

const PATH = '/minio/admin/v3/accountinfo'
/** A bucket without wildcards, and the folder before any wildcard or variable. */
const RESOURCE = /^arn:aws:s3:::([a-z0-9][a-z0-9.-]+)\/((?:[^*?$]*\/)?)/

/**
 * @param {AbortSignal} signal
 * @returns {Promise<{name: string, created: number, prefix?: string}[]>} Those of its account that it
 *   can list or write as a whole, and the folders of other buckets that its IAM policies name.
 */
export async function reachableBuckets(signal) {
	const request = {method: 'GET', path: PATH, query: {}, headers: {}, payloadHash: hex(sha256(''))}
	let info
	try {
		info = JSON.parse(await readText(await sendSigned(signHeaders(session(), request), {signal})))
	} catch (error) {
		if (hasCode(error, 'AccessDenied')) return []
		throw error
	}
	/** @type {{name: string, created: string}[]} */
	const whole = info.Buckets ?? []
	/** @type {Fields[]} */
	const statements = info.Policy?.Statement ?? []
	const named = statements
		.filter(({Effect}) => Effect === 'Allow')
		.flatMap(({Resource}) => Resource ?? [])
		.map(resource => RESOURCE.exec(resource))
		.filter(match => match !== null)
		.filter(([, name]) => !whole.some(bucket => bucket.name === name))
		.map(([, name, prefix]) => ({name, prefix, created: Number.NaN}))
	return [
		...whole.map(({name, created}) => ({name, created: Date.parse(created)})),
		...new Map(named.map(place => [`${place.name}/${place.prefix}`, place])).values()
	]
}
