// The sections of a bucket's settings that the key can use.

import {can, permittedActions} from '../../lib/index.js'

const ACTIONS = `DeleteBucket GetBucketVersioning PutBucketVersioning PutBucketAcl
  GetBucketObjectLockConfiguration PutBucketObjectLockConfiguration GetBucketPolicyStatus
  GetBucketPolicy PutBucketPolicy DeleteBucketPolicy GetBucketPublicAccessBlock
  PutBucketPublicAccessBlock GetLifecycleConfiguration PutLifecycleConfiguration GetBucketCORS
  PutBucketCORS GetEncryptionConfiguration PutEncryptionConfiguration GetBucketTagging
  PutBucketTagging`.split(/\s+/)

/** @param {BucketVisit} visit */
export async function readSections(visit) {
	const may = await permittedActions(visit, ACTIONS)
	const seesProtection = may.GetBucketVersioning || may.GetBucketObjectLockConfiguration
	const shown = {
		general:
			can('admin:ListBuckets') ||
			seesProtection ||
			may.GetEncryptionConfiguration ||
			may.GetBucketTagging ||
			may.DeleteBucket,
		policy: may.GetBucketPolicy || may.GetBucketPolicyStatus || may.GetBucketPublicAccessBlock,
		lifecycle: may.GetLifecycleConfiguration,
		cors: may.GetBucketCORS
	}
	return {may, names: Object.entries(shown).flatMap(([name, isShown]) => (isShown ? name : []))}
}

/** @param {BucketVisit} visit */
export async function hasSettings(visit) {
	return can('admin:ListBuckets') || (await readSections(visit)).names.length > 0
}
