// The cards of a user, a group and a role.

import {
	badge,
	duration,
	facts,
	numberInput,
	rowAction,
	select,
	textInput,
	userText
} from '../../lib/index.js'
import {newKeyFields} from '../access/client-settings.js'
import {showOnce} from '../access/parts.js'
import {BUILT_IN, entities} from './api.js'
import {ask, collection, editable, policyQuestion, showPolicy, trustQuestion} from './parts.js'

/** @type {(page: EntityPage, type: EntityType, action: string) => Collection['add']} */
const choose =
	({visit, call}, type, action) =>
	async title => {
		const by = type === 'Policy' ? 'Arn' : 'Name'
		const all = await entities(visit, type)
		const choices = all.map(({Arn, name}) => [
			by === 'Arn' ? Arn : name,
			Arn.startsWith(BUILT_IN) ? `${name} (built in)` : name
		])
		const control = select({'': 'Choose…', ...Object.fromEntries(choices)}, '')
		control.required = true
		await ask(visit, title, {[type + by]: [type, control]}, values => call(action, values))
	}

/** @param {EntityPage} page */
function policies(page) {
	const {visit, type, entity, call} = page
	const inline = entity[`${type}PolicyList`] ?? []
	/** @type {(title: string, row?: Fields) => unknown} */
	const edit = (title, row) => {
		const name = textInput({value: row?.PolicyName, required: true, readonly: !!row})
		/** @type {Questions} */
		const questions = {
			PolicyName: ['Name', name],
			PolicyDocument: policyQuestion(row?.PolicyDocument)
		}
		return ask(visit, title, questions, values => {
			if (
				!row &&
				inline.some(
					(/** @type {Fields} */ one) =>
						one.PolicyName.toLowerCase() === values.PolicyName.toLowerCase()
				)
			)
				throw new Error('Another inline policy has this name.')
			return call(`Put${type}Policy`, values)
		})
	}
	return [
		collection(page, {
			title: 'Attached policies',
			noun: 'policy',
			rows: entity.AttachedManagedPolicies,
			name: row => row.PolicyName,
			add: choose(page, 'Policy', `Attach${type}Policy`),
			remove: ({PolicyArn}) => call(`Detach${type}Policy`, {PolicyArn})
		}),
		collection(page, {
			title: 'Inline policies',
			noun: 'inline policy',
			rows: inline,
			name: row => row.PolicyName,
			detail: row => showPolicy(row.PolicyDocument),
			actions: row => rowAction('Edit', 'edit', row.PolicyName, () => edit('Edit policy', row)),
			add: edit,
			remove: ({PolicyName}) => call(`Delete${type}Policy`, {PolicyName})
		})
	]
}

/** @type {(page: EntityPage, other: EntityType, rows: string[]) => Child} */
const membership = (page, other, rows) =>
	collection(page, {
		title: `${other}s`,
		noun: other === 'User' ? 'member' : 'group',
		rows,
		name: String,
		add: choose(page, other, 'AddUserToGroup'),
		remove: name => page.call('RemoveUserFromGroup', {[`${other}Name`]: name})
	})

/** @param {EntityPage} page */
export async function userCards(page) {
	const {visit, call} = page
	const keys = collection(page, {
		title: 'Access keys',
		noun: 'key',
		rows: (await call('ListAccessKeys')).AccessKeyMetadata,
		name: row => row.AccessKeyId,
		detail: ({Status}) => badge(Status, Status === 'Active' ? 'ok' : 'neutral'),
		actions: ({AccessKeyId, Status: now}) => {
			const [label, icon, Status] =
				now === 'Active' ? ['Disable', 'ban', 'Inactive'] : ['Enable', 'play', 'Active']
			return rowAction(label, icon, AccessKeyId, () =>
				call('UpdateAccessKey', {AccessKeyId, Status}).then(visit.reload)
			)
		},
		add: async () => {
			const {AccessKey: key} = await call('CreateAccessKey')
			showOnce('Access key created', newKeyFields(key.AccessKeyId, key.SecretAccessKey))
			await visit.reload()
		},
		remove: ({AccessKeyId}) => call('DeleteAccessKey', {AccessKeyId})
	})
	return [keys, membership(page, 'Group', page.entity.GroupList), policies(page)]
}

/** @param {EntityPage} page */
export async function groupCards(page) {
	const users = await entities(page.visit, 'User')
	const members = users.flatMap(user =>
		user.GroupList?.includes(page.entity.name) ? user.name : []
	)
	return [membership(page, 'User', members), policies(page)]
}

/** @param {EntityPage} page */
export async function roleCards(page) {
	const {Role} = await page.call('GetRole')
	const {Description = '', MaxSessionDuration: seconds, AssumeRolePolicyDocument: trust} = Role
	return [
		editable(
			page,
			'Settings',
			facts([
				['Description', userText(Description || '—')],
				['Longest session', duration(seconds)]
			]),
			() => ({
				Description: ['Description', textInput({value: Description})],
				MaxSessionDuration: ['Longest session', numberInput(seconds, 3600, 43200), 'In seconds.']
			}),
			values => page.call('UpdateRole', values)
		),
		editable(
			page,
			'Trust policy',
			showPolicy(trust),
			() => ({PolicyDocument: trustQuestion('Policy JSON', trust)}),
			values => page.call('UpdateAssumeRolePolicy', values)
		),
		policies(page)
	]
}
