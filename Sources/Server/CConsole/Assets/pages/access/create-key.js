// The dialog that creates an access key, with all of its user's rights or fewer.

import {
	admin,
	codeInput,
	copyField,
	dateTime,
	field,
	formDialog,
	h,
	hasCode,
	InputError,
	link,
	muted,
	notice,
	select,
	shownFor,
	submitPolicy,
	textInput,
	uniqueId
} from '../../lib/index.js'
import {bucketNameOf} from '../buckets/create.js'
import {BUILT_IN_USER} from '../buckets/usage.js'
import {newKeyFields} from './client-settings.js'
import {bucketKeyPolicy} from './key-policy.js'
import {expiryField, labelField, showOnce} from './parts.js'

const SCOPES = {
	full: 'Everything that the account may do',
	write: 'Read and write in one bucket',
	read: 'Read only in one bucket',
	custom: 'What a policy allows'
}

/**
 * A key only narrows its user's rights, so one for another user's bucket may do nothing.
 * @type {(bucket: string, user: string) => Promise<string | undefined>}
 */
async function ownerWarning(bucket, user) {
	try {
		const {owner} = await admin('GET', `/buckets/${bucket}`)
		if (owner === user) return undefined
		return `${bucket} belongs to ${owner}. The key works once the bucket's policy grants access to ${user}.`
	} catch (error) {
		if (!hasCode(error, 'NoSuchBucket')) throw error
		return `There is no bucket ${bucket} yet, and this key cannot create it.`
	}
}

/** @type {(bucket: string, prefix?: string) => string} Where the key's holder can sign in. */
const consoleLink = (bucket, prefix) =>
	location.origin + location.pathname + link(['buckets', bucket, 'objects'], {prefix})

function permissionFields() {
	const scope = select(SCOPES)
	const bucket = textInput()
	const prefix = textInput()
	const editor = codeInput('', 10, '{"Version": "2012-10-17", "Statement": [...]}')
	const fields = [
		field('Permissions', scope, 'They cannot be changed later.'),
		shownFor(
			scope,
			['read', 'write'],
			field('Bucket', bucket),
			field('Prefix', prefix, 'Optional. End it with / to mean a folder.')
		),
		shownFor(scope, ['custom'], field('Policy JSON', editor, 'Without Principal.'))
	]
	/** @returns {{policy?: string, bucket?: string, prefix?: string}} */
	const read = () => {
		if (scope.value === 'full') return {}
		if (scope.value === 'custom') {
			if (!editor.value.trim()) throw new InputError(editor, 'Enter a policy.')
			return {policy: editor.value}
		}
		const name = bucketNameOf(bucket)
		if (new TextEncoder().encode(prefix.value).length > 1024)
			throw new InputError(prefix, 'Use at most 1,024 bytes.')
		const policy = bucketKeyPolicy(name, prefix.value, scope.value === 'read')
		return {policy, bucket: name, prefix: prefix.value}
	}
	return {fields, read, editor}
}

/**
 * @param {Visit} visit
 * @param {string} [preset] The user.
 */
export async function createKey(visit, preset = visit.query.get('user') ?? BUILT_IN_USER) {
	/** @type {{users: User[]}} */
	const {users} = await admin('GET', '/users', {signal: visit.signal})
	const names = h(
		'datalist',
		{id: uniqueId()},
		users.map(({name}) => h('option', {value: name}))
	)
	const userInput = textInput({value: preset, list: names.id})
	const label = labelField()
	const expiry = expiryField({initial: 'never', amount: 90, yearsMax: 100, mayLast: true})
	const permissions = permissionFields()
	/** @type {Child} */
	let result
	const onsubmit = async () => {
		const user = users.find(({name}) => name === userInput.value.trim())
		if (!user)
			throw new InputError(userInput, 'There is no such account. Create it under Accounts first.')
		const {policy, bucket, prefix} = permissions.read()
		const body = {label: label.read(), expiresSeconds: expiry.read(), policy}
		const warning = bucket && (await ownerWarning(bucket, user.name))
		const send = () => admin('POST', `/users/${encodeURIComponent(user.name)}/keys`, {body})
		const key = await (policy && !bucket ? submitPolicy(permissions.editor, send) : send())
		result = [
			warning && notice('info', null, warning),
			!user.isEnabled && notice('info', null, 'The key works once its account is enabled.'),
			newKeyFields(key.id, key.secret),
			bucket && copyField('Console link', consoleLink(bucket, prefix)),
			key.expiresMilliseconds && muted('p', `It expires on ${dateTime(key.expiresMilliseconds)}.`)
		]
	}
	const isCreated = await formDialog(
		{title: 'Create access key', submit: 'Create', onsubmit},
		label.field,
		field('Account', userInput),
		names,
		permissions.fields,
		expiry.field
	)
	if (!isCreated) return
	showOnce('Access key created', result)
	await visit.reload()
}
