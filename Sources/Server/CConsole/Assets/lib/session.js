// The sign-in of this tab. It holds signing keys for the days that it spans, never the secret.

/** @typedef {'signed-out' | 'expired' | 'revoked'} EndReason */

export const SESSION_MILLISECONDS = 8 * 3600 * 1000
const STORAGE_KEY = 'dstorage.session.2'

/** @type {Session | null} */
let current = null
let lifetime = new AbortController()

/**
 * Where the browser blocks storage, the sign-in lasts until the page is reloaded.
 * @type {<T>(use: (storage: Storage) => T) => T | null}
 */
export function withStorage(use) {
	try {
		return use(sessionStorage)
	} catch (error) {
		console.warn('Session storage is unusable.', error)
		return null
	}
}

/** @returns {Session | null} The sign-in from before a reload. It may have expired. */
export function storedSession() {
	const stored = withStorage(storage => JSON.parse(storage.getItem(STORAGE_KEY) ?? 'null'))
	return stored?.signingKeys && Number.isFinite(stored.expires) ? stored : null
}

/** @param {Session} started */
export function startSession(started) {
	current = started
	lifetime = new AbortController()
	withStorage(storage => storage.setItem(STORAGE_KEY, JSON.stringify(started)))
}

/** @param {EndReason} reason */
export function endSession(reason) {
	current = null
	withStorage(storage => storage.removeItem(STORAGE_KEY))
	lifetime.abort(new DOMException(reason, 'AbortError'))
}

/** Ends the sign-in if its time is over. */
export function checkExpiry() {
	if (current && Date.now() >= current.expires) endSession('expired')
}

/**
 * @returns {Session}
 * @throws {DOMException} An `AbortError` once the sign-in has ended.
 */
export function session() {
	checkExpiry()
	if (!current) throw new DOMException('The sign-in has ended.', 'AbortError')
	return current
}

/** @param {string} action Such as `admin:GetStatus`. Only an administrator has the default. */
export function can(action = 'admin:Administer') {
	const {caller, isAdmin} = session()
	return caller?.actions.includes(action) ?? isAdmin
}

/** @returns {boolean} Unlike `can()`, it may be called while signed out. */
export function isAdministrator() {
	return current?.caller?.actions.includes('admin:Administer') ?? false
}

/**
 * For work that outlives a page, such as uploads.
 * @returns {AbortSignal} Aborted when the sign-in ends; the reason's message is an `EndReason`.
 */
export function sessionSignal() {
	return lifetime.signal
}

/** @returns {number} The gateway's time, in milliseconds since 1970. */
export function serverNow() {
	return Date.now() + (current?.clockOffset ?? 0)
}
