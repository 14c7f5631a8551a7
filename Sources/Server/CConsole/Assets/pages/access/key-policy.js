// The policy of a key for one bucket. It equals that of `dstnode key create --bucket`.

export const POLICY_VERSION = '2012-10-17'

/** @type {(names: string) => string[]} */
const actions = names => names.split(/\s+/).map(name => `s3:${name}`)

const READS = actions(`GetObject GetObjectVersion GetObjectAttributes GetObjectVersionAttributes
  GetObjectAcl GetObjectVersionAcl GetObjectTagging GetObjectVersionTagging GetObjectRetention
  GetObjectLegalHold ListObjectAnnotations ListMultipartUploadParts`)
const WRITES = actions(`PutObject DeleteObject DeleteObjectVersion AbortMultipartUpload PutObjectAcl
  PutObjectVersionAcl PutObjectTagging DeleteObjectTagging PutObjectVersionTagging
  DeleteObjectVersionTagging`)
const BUCKET_READS = actions(
	'GetBucketLocation GetBucketVersioning GetBucketObjectLockConfiguration'
)
const LISTS = actions('ListBucket ListBucketVersions ListBucketMultipartUploads')

/**
 * @param {string} prefix Literal text: its wildcards and dollar signs are escaped.
 * @returns {string} The pattern of the keys that begin with it.
 */
export function objectPattern(prefix) {
	return `${prefix.replace(/[*?$]/g, character => `\${${character}}`)}*`
}

/**
 * @param {string} bucket
 * @param {string} prefix Empty for the whole bucket.
 * @param {boolean} isReadOnly
 * @returns {string}
 */
export function bucketKeyPolicy(bucket, prefix, isReadOnly) {
	const arn = `arn:aws:s3:::${bucket}`
	const keys = objectPattern(prefix)
	/** @type {(Sid: string, Action: string[], Resource: string, Condition?: object) => object} */
	const allow = (Sid, Action, Resource, Condition) => ({
		Sid,
		Effect: 'Allow',
		Action,
		Resource,
		Condition
	})
	const Statement = [
		allow('Objects', isReadOnly ? READS : [...READS, ...WRITES], `${arn}/${keys}`),
		allow('Bucket', BUCKET_READS, arn),
		allow('List', LISTS, arn, prefix ? {StringLike: {'s3:prefix': keys}} : undefined)
	]
	// Clients check that the bucket exists. HeadBucket counts as a listing of no keys.
	if (prefix)
		Statement.push(
			allow('HeadBucket', ['s3:ListBucket'], arn, {StringEquals: {'s3:max-keys': '0'}})
		)
	return JSON.stringify({Version: POLICY_VERSION, Statement}, null, 2)
}
