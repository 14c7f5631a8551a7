// Turns an access key into a sign-in, by asking the gateway what the key may do.

import {
	ADMIN_PATH,
	ApiError,
	childText,
	deriveSigningKeys,
	isInvalidKey,
	send,
	SESSION_MILLISECONDS,
	signHeaders,
	UNSIGNED_PAYLOAD
} from '../../lib/index.js'

// One attempt each to learn the region and the time, and one to succeed.
const ATTEMPTS_MAX = 3
// A Date header has whole seconds, and a response takes time.
const CLOCK_TOLERANCE_MILLISECONDS = 5000

/**
 * @param {string} accessKey
 * @param {string} secret
 * @param {{region: string, clockOffset: number, isAdmin: boolean, token?: string}} gateway
 * @returns {Session}
 */
function createSession(accessKey, secret, gateway) {
	const now = Date.now()
	const times = [now, now + SESSION_MILLISECONDS].map(time => time + gateway.clockOffset)
	const signingKeys = deriveSigningKeys(secret, gateway.region, times)
	return {...gateway, accessKey, expires: now + SESSION_MILLISECONDS, signingKeys}
}

/**
 * Requests the cluster's status, which a gateway serves even without a quorum.
 * @type {(candidate: Session) => Promise<Response>}
 */
function probe(candidate) {
	const path = `${ADMIN_PATH}/status`
	const request = {method: 'GET', path, query: {}, headers: {}, payloadHash: UNSIGNED_PAYLOAD}
	const {url, headers} = signHeaders(candidate, request)
	return send(url, {headers}, {})
}

/** @type {(serverTime: string | null | undefined) => number} */
function clockOffsetFrom(serverTime) {
	const offset = Date.parse(serverTime ?? '') - Date.now()
	return Math.abs(offset) > CLOCK_TOLERANCE_MILLISECONDS ? offset : 0
}

/**
 * @param {string} accessKey
 * @param {string} secret
 * @param {string} [token]
 * @returns {Promise<Session>}
 * @throws {ApiError}
 */
export async function authenticate(accessKey, secret, token) {
	const gateway = {region: 'us-east-1', clockOffset: 0, isAdmin: false, token}
	for (let attempt = 1; ; attempt += 1) {
		try {
			const response = await probe(createSession(accessKey, secret, gateway))
			await response.body?.cancel()
			const clockOffset = clockOffsetFrom(response.headers.get('date')) || gateway.clockOffset
			return createSession(accessKey, secret, {...gateway, clockOffset, isAdmin: true})
		} catch (error) {
			if (!(error instanceof ApiError) || isInvalidKey(error)) throw error
			// The signature is right, but the key may not read the status.
			if (error.code === 'AccessDenied' && error.document)
				return createSession(accessKey, secret, gateway)
			const region = childText(error.document, 'Region')
			const serverTime = childText(error.document, 'ServerTime')
			if (attempt === ATTEMPTS_MAX || !(region || serverTime)) throw error
			if (region) gateway.region = region
			if (serverTime) gateway.clockOffset = clockOffsetFrom(serverTime)
		}
	}
}
