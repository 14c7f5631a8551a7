// The dialogs that create a bucket and open one by name.

import {
	ApiError,
	checkbox,
	checkInput,
	describeError,
	field,
	formDialog,
	hasCode,
	InputError,
	navigate,
	s3,
	textInput,
	toast
} from '../../lib/index.js'
import {setVersioning} from './protection.js'

const NAME_RULE =
	'3 to 63 lowercase letters, digits, dots and hyphens, with a letter or digit at each end.'

/** @type {(input: HTMLInputElement) => string} */
export function bucketNameOf(input) {
	const name = input.value.trim()
	if (!/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(name))
		throw new InputError(input, `Use ${NAME_RULE}`)
	return name
}

/**
 * @param {string} bucket
 * @returns {Promise<boolean>} False also if the key may not know; CreateBucket then decides.
 */
async function exists(bucket) {
	try {
		await s3({method: 'HEAD', bucket})
		return true
	} catch (error) {
		if (error instanceof ApiError && [403, 404].includes(error.status)) return false
		throw error
	}
}

/** @param {Record<string, boolean>} may */
export function createBucket(may) {
	const name = textInput()
	const versioning = checkInput(false)
	const lock = checkInput(false)
	lock.addEventListener('change', () => {
		versioning.checked ||= lock.checked
		versioning.disabled = lock.checked
	})
	const onsubmit = async () => {
		const bucket = bucketNameOf(name)
		// Creating one's own bucket again succeeds, and the options would then change it.
		if (await exists(bucket))
			throw new InputError(name, 'This bucket already exists. Choose another name.')
		/** @type {Strings} */
		const headers = lock.checked ? {'x-amz-bucket-object-lock-enabled': 'true'} : {}
		try {
			await s3({method: 'PUT', bucket, headers})
		} catch (error) {
			if (!hasCode(error, 'InvalidBucketName')) throw error
			throw new InputError(
				name,
				'A name cannot be an IP address, contain "..", or have a prefix or suffix that S3 reserves.'
			)
		}
		try {
			if (versioning.checked && !lock.checked) await setVersioning(bucket, 'Enabled')
			toast(`Created the bucket ${bucket}.`)
		} catch (error) {
			toast(`Created ${bucket}, but could not enable versioning. ${describeError(error)}`, 'danger')
		}
		navigate(['buckets', bucket, 'objects'])
	}
	return formDialog(
		{title: 'Create bucket', submit: 'Create', onsubmit, errorAt: name},
		field('Name', name, NAME_RULE),
		may.PutBucketVersioning &&
			checkbox('Versioning', versioning, 'Keeps overwritten and deleted objects.'),
		may.PutBucketVersioning &&
			may.PutBucketObjectLockConfiguration &&
			checkbox(
				'Object lock',
				lock,
				'Lets versions be protected from deletion. It cannot be turned off.'
			)
	)
}

export function openBucket() {
	const name = textInput()
	const prefix = textInput()
	const onsubmit = () =>
		navigate(['buckets', bucketNameOf(name), 'objects'], {prefix: prefix.value})
	return formDialog(
		{title: 'Open a bucket', submit: 'Open', onsubmit},
		field('Bucket', name),
		field('Prefix', prefix, 'Optional. For a key that is limited to a prefix, such as logs/.')
	)
}
