// AWS Signature Version 4 for requests to the gateway that served this page.

import {ApiError} from './errors.js'
import {hex, hmac, sha256} from './sha256.js'

export const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD'
const ALGORITHM = 'AWS4-HMAC-SHA256'

/**
 * @param {string} text
 * @returns {string} With every character but the unreserved ones of RFC 3986 percent-encoded.
 */
export function uriEncode(text) {
	return encodeURIComponent(text).replace(
		/[!'()*]/g,
		character => `%${character.charCodeAt(0).toString(16).toUpperCase()}`
	)
}

/** @type {(milliseconds: number) => string} Such as `20260131T120000Z`. */
function timestamp(milliseconds) {
	return new Date(milliseconds).toISOString().replace(/[-:]|\.\d+/g, '')
}

/**
 * @type {(secret: string, region: string, times: number[]) => Record<string, number[]>}
 * @returns The signing keys for the UTC date of each time.
 */
export function deriveSigningKeys(secret, region, times) {
	return Object.fromEntries(
		times.flatMap(time =>
			['s3', 'iam'].map(service => {
				const date = timestamp(time).slice(0, 8)
				const key = hmac(hmac(hmac(hmac(`AWS4${secret}`, date), region), service), 'aws4_request')
				return [`${date}/${service}`, [...key]]
			})
		)
	)
}

/** @type {(query: Query) => string} */
export function canonicalQuery(query) {
	return Object.entries(query)
		.filter(([, value]) => value !== null && value !== undefined)
		.map(([name, value]) => [uriEncode(name), uriEncode(String(value))])
		.sort(([left], [right]) => (left < right ? -1 : 1))
		.map(pair => pair.join('='))
		.join('&')
}

/**
 * The credential and the signing function for one request, at the gateway's current time.
 * @param {Session} session
 */
function signer(session, service = 's3') {
	const time = timestamp(Date.now() + session.clockOffset)
	const date = time.slice(0, 8)
	const key = session.signingKeys[`${date}/${service}`]
	if (!key) throw new ApiError(0, 'RequestTimeTooSkewed', 'The sign-in is not valid on this date.')
	const scope = `${date}/${session.region}/${service}/aws4_request`
	/** @type {(lines: string[]) => string} */
	const signature = lines => {
		const digest = hex(sha256(lines.join('\n')))
		return hex(hmac(Uint8Array.from(key), [ALGORITHM, time, scope, digest].join('\n')))
	}
	return {time, credential: `${session.accessKey}/${scope}`, signature}
}

/**
 * @param {Session} session
 * @param {UnsignedRequest} request The path is encoded already.
 * @returns {SignedRequest}
 */
export function signHeaders(session, {method, path, query, headers, payloadHash, service}) {
	const {time, credential, signature} = signer(session, service)
	/** @type {Strings} */
	const sent = {'x-amz-content-sha256': payloadHash, 'x-amz-date': time}
	for (const [name, value] of Object.entries(headers)) sent[name.toLowerCase()] = value
	if (session.token) sent['x-amz-security-token'] = session.token
	// Browsers may rewrite standard headers, so only those that must be signed are.
	const names = Object.keys(sent)
		.filter(name => name.startsWith('x-amz-'))
		.sort()
	const lines = names.map(name => `${name}:${sent[name].trim().replace(/[ \t]+/g, ' ')}`)
	const signed = ['host', ...names].join(';')
	const search = canonicalQuery(query)
	const proof = signature([
		method,
		path,
		search,
		`host:${location.host}`,
		...lines,
		'',
		signed,
		payloadHash
	])
	sent.authorization = `${ALGORITHM} Credential=${credential}, SignedHeaders=${signed}, Signature=${proof}`
	return {url: `${location.origin}${path}${search ? `?${search}` : ''}`, headers: sent}
}

/**
 * @type {(session: Session, request: {path: string, query: Query, seconds: number}) => string}
 * @returns A presigned URL for GET.
 */
export function signUrl(session, {path, query, seconds}) {
	const {time, credential, signature} = signer(session)
	const search = canonicalQuery({
		...query,
		'X-Amz-Algorithm': ALGORITHM,
		'X-Amz-Credential': credential,
		'X-Amz-Date': time,
		'X-Amz-Expires': seconds,
		'X-Amz-Security-Token': session.token,
		'X-Amz-SignedHeaders': 'host'
	})
	const proof = signature([
		'GET',
		path,
		search,
		`host:${location.host}`,
		'',
		'host',
		UNSIGNED_PAYLOAD
	])
	return `${location.origin}${path}?${search}&X-Amz-Signature=${proof}`
}
