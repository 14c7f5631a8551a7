// Adds the statements of a common grant to the text of an IAM policy.

import {
	button,
	checkbox,
	checkInput,
	field,
	formDialog,
	InputError,
	select,
	textInput
} from '../../lib/index.js'
import {bucketKeyPolicy, objectPattern, POLICY_VERSION} from '../access/key-policy.js'
import {bucketNameOf} from '../buckets/create.js'
import {editablePolicy} from '../buckets/policy.js'

const TEMPLATES = {
	write: 'Read and write in one bucket',
	read: 'Read only in one bucket',
	upload: 'Upload only to one bucket'
}

/** @type {(template: string, bucket: string, prefix: string) => Fields[]} */
function statements(template, bucket, prefix) {
	if (template === 'upload') {
		const Action = ['s3:PutObject', 's3:AbortMultipartUpload', 's3:ListMultipartUploadParts']
		return [{Effect: 'Allow', Action, Resource: `arn:aws:s3:::${bucket}/${objectPattern(prefix)}`}]
	}
	const {Statement} = JSON.parse(bucketKeyPolicy(bucket, prefix, template === 'read'))
	// A Sid must be unique, and a policy may get the same template for several buckets.
	return Statement.map((/** @type {Fields} */ statement) => ({...statement, Sid: undefined}))
}

/** @param {HTMLTextAreaElement} editor */
async function addTemplate(editor) {
	const policy = editablePolicy(editor)
	if (!policy) return
	const template = select(TEMPLATES)
	const [bucket, prefix] = [textInput(), textInput()]
	const listsBuckets = checkInput(false)
	const onsubmit = () => {
		const name = bucketNameOf(bucket)
		if (policy.Version !== POLICY_VERSION && /[*?$]/.test(prefix.value))
			throw new InputError(prefix, `A prefix with *, ? or $ needs "Version": "${POLICY_VERSION}".`)
		const Statement = [
			...[policy.Statement ?? []].flat(),
			...statements(template.value, name, prefix.value),
			...(listsBuckets.checked
				? [{Effect: 'Allow', Action: 's3:ListAllMyBuckets', Resource: '*'}]
				: [])
		]
		editor.value = JSON.stringify({...policy, Statement}, null, 2)
		editor.dispatchEvent(new Event('input'))
	}
	await formDialog(
		{title: 'Add from a template', submit: 'Add to the text', onsubmit},
		field('Template', template, 'It takes effect when you save the policy.'),
		field('Bucket', bucket),
		field('Prefix', prefix, 'Optional. End it with / to mean a folder.'),
		checkbox("List the names of all the account's buckets", listsBuckets, 'Some clients need this.')
	)
}

/** @param {HTMLTextAreaElement} editor */
export const templateButton = editor =>
	button('Add from a template', {
		icon: 'plus',
		small: true,
		onclick: () => void addTemplate(editor)
	})
