// The editor of a bucket policy. The text is sent as it is typed.

import {
	button,
	codeInput,
	confirmAction,
	field,
	fieldError,
	form,
	formDialog,
	InputError,
	muted,
	readText,
	s3,
	select,
	shownFor,
	span,
	submitPolicy,
	textInput,
	toast
} from '../../lib/index.js'
import {objectPattern, POLICY_VERSION} from '../access/key-policy.js'
import {changedElsewhere, unlessUnset} from './settings-api.js'

const GRANTS = {
	read: 'An account can list and download',
	write: 'An account can list, download, upload and delete',
	public: 'Anyone can download, without signing in'
}

/** @type {(scope: Scope) => Promise<string>} Empty if there is none. */
async function readPolicy({bucket, signal}) {
	const response = await unlessUnset(s3({bucket, query: {policy: ''}, signal}))
	return response ? readText(response) : ''
}

/**
 * @param {string} text
 * @returns {Record<string, unknown> | undefined} Undefined if it is no JSON object, or if parsing
 *   would lose something, such as a repeated name or the digits of a long number.
 */
function parseExactly(text) {
	try {
		const policy = JSON.parse(text)
		const compact = text.replace(/"(?:[^"\\]|\\.)*"|\s+/g, token =>
			token.startsWith('"') ? JSON.stringify(JSON.parse(token)) : ''
		)
		return compact.startsWith('{') && compact === JSON.stringify(policy) ? policy : undefined
	} catch (error) {
		if (error instanceof SyntaxError) return undefined
		throw error
	}
}

/**
 * @param {HTMLTextAreaElement} editor
 * @returns {Record<string, unknown> | undefined} The policy to add statements to. If there is none,
 *   the editor shows why.
 */
export function editablePolicy(editor) {
	const policy = editor.value.trim() ? parseExactly(editor.value) : {Version: POLICY_VERSION}
	if (!policy) {
		fieldError(
			editor,
			'Nothing can be added without changing this text: it is not valid JSON, repeats a name, or has a number that would be rewritten.'
		)
		editor.focus()
	}
	return policy
}

/**
 * Adds statements to the editor's text, without saving it.
 * @param {string} bucket
 * @param {HTMLTextAreaElement} editor
 */
async function addGrant(bucket, editor) {
	const policy = editablePolicy(editor)
	if (!policy) return
	const grant = select(GRANTS)
	const user = textInput({required: true})
	const prefix = textInput({placeholder: 'public/'})
	const onsubmit = () => {
		const keys = objectPattern(prefix.value)
		if (policy.Version !== POLICY_VERSION && keys !== `${prefix.value}*`) {
			throw new InputError(prefix, `A prefix with *, ? or $ needs "Version": "${POLICY_VERSION}".`)
		}
		const name = user.value.trim()
		const isPublic = grant.value === 'public'
		if (!isPublic && !/^[a-z0-9][\w.+=@-]*$/i.test(name))
			throw new InputError(user, 'Enter the name of one account.')
		const base = {Effect: 'Allow', Principal: isPublic ? '*' : {AWS: name}}
		const arn = `arn:aws:s3:::${bucket}`
		const writes = ['s3:PutObject', 's3:DeleteObject', 's3:AbortMultipartUpload']
		const Action = ['s3:GetObject', ...(grant.value === 'write' ? writes : [])]
		const Condition = prefix.value ? {StringLike: {'s3:prefix': keys}} : undefined
		const Statement = [
			...[policy.Statement ?? []].flat(),
			{...base, Action, Resource: `${arn}/${keys}`},
			...(isPublic ? [] : [{...base, Action: 's3:ListBucket', Resource: arn, Condition}])
		]
		editor.value = JSON.stringify({...policy, Statement}, null, 2)
		fieldError(editor, null)
	}
	await formDialog(
		{title: 'Add a grant', submit: 'Add to the text', onsubmit},
		field('Grant', grant, 'It takes effect when you save the policy.'),
		shownFor(grant, ['read', 'write'], field('Account', user)),
		field('Prefix', prefix, 'Leave it empty for the whole bucket.')
	)
}

/** @type {(scope: Scope, onchange: Task) => Promise<HTMLElement>} */
export async function policyForm(scope, onchange) {
	const stored = await readPolicy(scope)
	if (!stored && !scope.may.PutBucketPolicy) return muted('p', 'No policy.')
	const request = {bucket: scope.bucket, query: {policy: ''}}
	const editor = codeInput(stored, stored ? 16 : 10, 'No policy. Paste one, or add a grant.')
	/** @param {string} [body] Undefined deletes the policy. */
	const save = async body => {
		if ((await readPolicy(scope)) !== stored) throw changedElsewhere()
		await s3({...request, method: body ? 'PUT' : 'DELETE', body})
		toast(body ? 'Saved the policy.' : 'Deleted the policy.')
		await onchange()
	}
	const onsubmit = () => {
		if (!editor.value.trim()) {
			throw new InputError(
				editor,
				stored ? 'To remove the policy, press Delete policy.' : 'Enter a policy, or add a grant.'
			)
		}
		return submitPolicy(editor, () => save(editor.value))
	}
	const remove = () =>
		confirmAction({
			title: 'Delete the policy?',
			text: 'What it allows and what it denies both end at once.',
			submit: 'Delete policy',
			action: () => save()
		})
	const readOnly = !scope.may.PutBucketPolicy
	const actions = [
		!readOnly &&
			button('Add a grant', {icon: 'plus', onclick: () => addGrant(scope.bucket, editor)}),
		stored &&
			scope.may.DeleteBucketPolicy && [
				span('spacer'),
				button('Delete policy', {kind: 'ghost', icon: 'trash', onclick: remove})
			]
	]
	return form({submit: 'Save policy', onsubmit, actions, readOnly}, field('Policy JSON', editor))
}
