// Finds out whether a bucket is public, and marks it.

import {
	admin,
	badge,
	can,
	childText,
	describeError,
	hasCode,
	icon,
	isAbort,
	span,
	visible
} from '../../lib/index.js'
import {readSetting} from './settings-api.js'

/**
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>} False also for a key that cannot read the cluster's settings.
 */
export async function clusterBlocksPublicAccess(signal) {
	return (
		can('admin:GetSettings') &&
		(await admin('GET', '/settings', {signal})).blockPublicAccess === true
	)
}

/**
 * @param {BucketVisit} scope
 * @returns {Promise<Exposure>} `blocked` only if it is certain that no public grant has an effect.
 */
export async function readExposure(scope) {
	if (childText(await readSetting(scope, 'policyStatus'), 'IsPublic') !== 'true') return 'private'
	if (await clusterBlocksPublicAccess(scope.signal)) return 'blocked'
	try {
		const block = await readSetting(scope, 'publicAccessBlock')
		const isOn = (/** @type {string} */ name) => childText(block, name) === 'true'
		return isOn('RestrictPublicBuckets') && isOn('IgnorePublicAcls') ? 'blocked' : 'public'
	} catch (error) {
		if (hasCode(error, 'AccessDenied')) return 'public'
		throw error
	}
}

/**
 * @param {BucketVisit} scope
 * @param {boolean} isQuiet Omits the mark of a private bucket, and of one that the key may not check.
 * @returns {Promise<HTMLElement | null>} A failure gives "unknown", never "not public".
 */
export async function publicMark(scope, isQuiet) {
	try {
		const exposure = await readExposure(scope)
		if (exposure === 'public') return badge([icon('globe'), 'Public'], 'danger')
		if (exposure === 'blocked') return badge([icon('globe'), 'Public, blocked'], 'warn')
		return isQuiet ? null : span('muted nowrap', 'Not public')
	} catch (error) {
		const isExpected = hasCode(error, 'AccessDenied') || hasCode(error, 'NoSuchBucket')
		if (isAbort(error) || (isQuiet && isExpected)) return null
		const mark = badge('Access unknown')
		mark.title = visible(describeError(error))
		return mark
	}
}
