// Reads a bucket's settings, any of which may be unset.

import { ApiError, s3Xml } from '../../lib/index.js';

const UNSET = new Set([
	'NoSuchBucketPolicy',
	'NoSuchCORSConfiguration',
	'NoSuchLifecycleConfiguration',
	'NoSuchPublicAccessBlockConfiguration',
	'ObjectLockConfigurationNotFoundError',
]);

/**
 * @param {unknown} error
 * @param {string} code
 * @returns {error is ApiError}
 */
export function hasCode(error, code) {
	return error instanceof ApiError && error.code === code;
}

/**
 * @template T
 * @param {Promise<T>} request
 * @returns {Promise<T | undefined>} Undefined if the bucket does not have the setting.
 */
export async function unlessUnset(request) {
	try {
		return await request;
	} catch (error) {
		if (error instanceof ApiError && UNSET.has(error.code)) return undefined;
		throw error;
	}
}

/**
 * @param {BucketVisit} visit
 * @param {string} resource A sub-resource, such as `cors`.
 * @returns {Promise<Element | undefined>}
 */
export function readSetting({ bucket, signal }, resource) {
	return unlessUnset(s3Xml({ bucket, query: { [resource]: '' }, signal }));
}

/** @returns {Error} Reported instead of overwriting a change that the editor has not shown. */
export function changedElsewhere() {
	return new Error(
		'This setting was changed elsewhere, so nothing was saved. Reload the page and repeat your change.',
	);
}
