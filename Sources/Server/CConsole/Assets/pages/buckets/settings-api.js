// Reads a bucket's settings. Any may be unset, and a key may be allowed to read only some.

import {ApiError, card, div, hasCode, load, notice, s3Xml} from '../../lib/index.js'

const UNSET = new Set([
	'NoSuchBucketPolicy',
	'NoSuchCORSConfiguration',
	'NoSuchLifecycleConfiguration',
	'NoSuchPublicAccessBlockConfiguration',
	'NoSuchTagSet',
	'ObjectLockConfigurationNotFoundError'
])

/**
 * @type {<T>(request: Promise<T>) => Promise<T | undefined>}
 * @returns Undefined if the bucket does not have the setting.
 */
export async function unlessUnset(request) {
	try {
		return await request
	} catch (error) {
		if (error instanceof ApiError && UNSET.has(error.code)) return undefined
		throw error
	}
}

/**
 * @param {BucketVisit} visit
 * @param {string} resource A sub-resource, such as `cors`.
 * @returns {Promise<Element | undefined>}
 */
export function readSetting({bucket, signal}, resource) {
	return unlessUnset(s3Xml({bucket, query: {[resource]: ''}, signal}))
}

/** @returns {Error} Reported instead of overwriting a change that the editor has not shown. */
export function changedElsewhere() {
	return new Error(
		'This setting was changed elsewhere, so nothing was saved. Reload the page and repeat your change.'
	)
}

/**
 * @param {AbortSignal} signal
 * @param {boolean} isReadable Otherwise there is no card.
 * @param {CardHeading} heading
 * @param {(reload: Reload) => Promise<Child>} produce
 * @returns {{element?: HTMLElement, reload: Reload}}
 */
export function settingCard(signal, isReadable, heading, produce) {
	if (!isReadable) return {reload: async () => {}}
	const body = div('stack')
	/** @type {Reload} */
	const reload = load(body, signal, async () => {
		try {
			return await produce(() => reload())
		} catch (error) {
			if (!hasCode(error, 'AccessDenied')) throw error
			const remedy =
				"Sign in with an unrestricted key of the bucket's owner, or have the owner grant it."
			return notice('neutral', 'This key may not read this setting', remedy)
		}
	})
	return {element: card(heading, body), reload}
}
