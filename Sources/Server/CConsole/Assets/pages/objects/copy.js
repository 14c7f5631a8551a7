// Copies a version onto its own key, which restores it or changes its metadata.

import {childText, reportError, s3Xml, uriEncode} from '../../lib/index.js'
import {KMS_KEY, METADATA_PREFIX} from './head.js'
import {abortUpload, completeUpload, createUpload, partRanges} from './multipart.js'
import {readTags} from './tags.js'

const COPY_BYTES_MAX = 5 * 1024 ** 3
const PART_BYTES = 256 * 1024 ** 2
const STORED_HEADERS =
	/^(cache-control|content-(disposition|encoding|language|type)|expires|x-amz-website-redirect-location)$/

/** @type {(head: Headers) => Strings} The headers that were stored with the object. */
export function attributesOf(head) {
	return Object.fromEntries(
		[...head].filter(([name]) => STORED_HEADERS.test(name) || name.startsWith(METADATA_PREFIX))
	)
}

/** @param {Address} source */
export const copySource = ({bucket, key, version}) =>
	`${bucket}/${uriEncode(key)}${version ? `?versionId=${uriEncode(version)}` : ''}`

/**
 * @param {Address} source
 * @param {Headers} head The source's. The copy fails if the source has changed since.
 * @param {Strings} [replacement] Attributes instead of the source's.
 */
export async function copyOntoKey(source, head, replacement) {
	const {bucket, key} = source
	const etag = head.get('etag') ?? ''
	const from = {'x-amz-copy-source': copySource(source), 'x-amz-copy-source-if-match': etag}
	// A change of metadata must not undo an upload that commits during the copy.
	/** @type {Strings} */
	const conditions = replacement ? {'if-match': etag} : {}
	// Otherwise the copy would get the bucket's default encryption.
	const kmsKey = head.get(KMS_KEY)
	const kms = kmsKey ? {'x-amz-server-side-encryption': 'aws:kms', [KMS_KEY]: kmsKey} : null
	const size = Number(head.get('content-length'))
	if (size <= COPY_BYTES_MAX) {
		const changes = replacement && {...replacement, 'x-amz-metadata-directive': 'REPLACE'}
		await s3Xml({method: 'PUT', bucket, key, headers: {...from, ...conditions, ...changes, ...kms}})
		return
	}
	const tags = (await readTags(source)).map(pair => pair.map(uriEncode).join('=')).join('&')
	const attributes = {
		...(replacement ?? attributesOf(head)),
		...kms,
		...(tags && {'x-amz-tagging': tags})
	}
	const uploadId = await createUpload(source, attributes)
	try {
		const parts = []
		for (const {start, end} of partRanges(size, PART_BYTES)) {
			const headers = {...from, 'x-amz-copy-source-range': `bytes=${start}-${end - 1}`}
			const query = {uploadId, partNumber: parts.length + 1}
			const root = await s3Xml({method: 'PUT', bucket, key, query, headers})
			parts.push({
				etag: childText(root, 'ETag') ?? '',
				checksum: childText(root, 'ChecksumCRC32') ?? ''
			})
		}
		await completeUpload(source, uploadId, parts, conditions)
	} catch (error) {
		await abortUpload(source, uploadId).catch(reportError)
		throw error
	}
}
