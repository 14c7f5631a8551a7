// The IAM entities of an account: a list for each kind, and a page for each entity.

import {
	admin,
	button,
	can,
	card,
	confirmAction,
	copyField,
	div,
	emptyState,
	h,
	link,
	muted,
	navigate,
	pagedTable,
	reportError,
	select,
	userText
} from '../../lib/index.js'
import {renderSections} from '../access/sections.js'
import {BUILT_IN_USER} from '../buckets/usage.js'
import {BUILT_IN, entities, iam, PROVIDER} from './api.js'
import {ask, policyQuestion, required, trustQuestion} from './parts.js'
import {policyCards} from './policy.js'
import {groupCards, roleCards, userCards} from './principals.js'
import {providerCards} from './provider.js'

/** @type {EntityKind[]} */
const KINDS = [
	{
		type: 'User',
		noun: 'user',
		label: 'Users',
		subtitle: 'An IAM user may do only what policies allow it.',
		questions: () => ({UserName: ['Name', required()]}),
		cards: userCards
	},
	{
		type: 'Group',
		noun: 'group',
		label: 'Groups',
		subtitle: 'A group gives its policies to its members.',
		questions: () => ({GroupName: ['Name', required()]}),
		cards: groupCards
	},
	{
		type: 'Policy',
		noun: 'policy',
		label: 'Policies',
		subtitle: 'Attach a policy to users, groups and roles.',
		questions: () => ({PolicyName: ['Name', required()], PolicyDocument: policyQuestion()}),
		cards: policyCards
	},
	{
		type: 'Role',
		noun: 'role',
		label: 'Roles',
		subtitle: 'A role gives temporary credentials to the callers that it trusts.',
		questions: () => ({
			RoleName: ['Name', required()],
			AssumeRolePolicyDocument: trustQuestion('Trust policy JSON')
		}),
		cards: roleCards
	},
	{
		type: PROVIDER,
		noun: 'provider',
		label: 'Providers',
		subtitle: "An OIDC provider's tokens get rights through mappings and roles.",
		questions: () => ({
			Url: ['Issuer URL', required()],
			'ClientIDList.member.1': ['Client ID', required()]
		}),
		cards: providerCards
	}
]

/** @type {(visit: Visit, kind: EntityKind, entity: Entity) => Promise<Child>} */
async function entityPage(visit, {type, noun, cards}, entity) {
	const {name, Arn} = entity
	const mayChange = can(`iam:Create${type}`) && !Arn.startsWith(BUILT_IN)
	const self =
		type === 'Policy' || type === PROVIDER ? {[`${type}Arn`]: Arn} : {[`${type}Name`]: name}
	/** @type {EntityPage['call']} */
	const call = (action, parameters) => iam(visit, action, {...self, ...parameters})
	const rename = () =>
		ask(
			visit,
			`Rename ${name}`,
			{[`New${type}Name`]: ['Name', required(name), 'Policies that name it are not changed.']},
			values => call(`Update${type}`, values)
		)
	const submit = `Delete ${noun}`
	const remove = async () => {
		const text =
			type === PROVIDER
				? 'Its mappings are lost, and its sessions end.'
				: 'First remove what is attached to it.'
		const action = () => call(`Delete${type}`)
		if (await confirmAction({title: `Delete ${name}?`, text, submit, action}))
			navigate(visit.parts.slice(0, 2), visit.query)
	}
	const actions = mayChange && [
		(type === 'User' || type === 'Group') && button('Rename', {onclick: rename}),
		button(submit, {icon: 'trash', onclick: remove})
	]
	return [
		card({title: userText(name), actions}, copyField('ARN', Arn)),
		div('grid wide', await cards({visit, type, entity, mayChange, call}))
	]
}

/** @type {(kind: EntityKind) => [string, Section]} */
function section(kind) {
	const {type, noun, label, subtitle} = kind
	const [path, createLabel] = [label.toLowerCase(), `Create ${noun}`]
	/** @param {Visit} visit */
	const create = visit =>
		ask(visit, createLabel, kind.questions(), values => iam(visit, `Create${type}`, values))
	/** @param {Visit} visit */
	const list = async visit => {
		const rows = await entities(visit, type)
		const id = visit.parts[2]
		const entity = rows.find(row => row.id === id)
		if (entity) return entityPage(visit, kind, entity)
		if (id || rows.length === 0) return emptyState('info', id ? `No such ${noun}` : `No ${path}`)
		/** @type {Column<Entity>[]} */
		const columns = [
			['Name', row => h('a', {href: link(['iam', path, row.id], visit.query)}, userText(row.name))],
			['ARN', row => muted('span', userText(row.Arn)), 'secondary']
		]
		return pagedTable({caption: label, rows, columns, view: visit.view, text: row => row.Arn})
	}
	/** @param {Visit} visit */
	const mayCreate = visit => !visit.parts[2] && can(`iam:Create${type}`)
	return [path, {label, subtitle, createLabel, create, mayCreate, list}]
}

/** @type {(main: HTMLElement, route: Route) => void} */
export function render(main, route) {
	const {parts, query, signal} = route
	const chooser = h('label', {class: 'line'})
	if (can('admin:ListIdentities')) {
		if (!query.get('account')) query.set('account', BUILT_IN_USER)
		admin('GET', '/users', {signal}).then((/** @type {{users: User[]}} */ {users}) => {
			const names = Object.fromEntries(users.map(({name}) => [name, name]))
			const control = select(names, query.get('account') ?? '')
			control.onchange = () => navigate(parts.slice(0, 2), {account: control.value})
			chooser.append('Account', control)
		}, reportError)
	}
	renderSections(main, route, 'IAM', Object.fromEntries(KINDS.map(section)), chooser)
}
