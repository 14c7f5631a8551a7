// The list of accounts (users, in the admin API), and what can be done to one.

import {
	admin,
	ApiError,
	badge,
	bytes,
	can,
	checkbox,
	checkInput,
	count,
	dateTime,
	div,
	field,
	formDialog,
	h,
	InputError,
	link,
	muted,
	numberInput,
	numberOf,
	pagedTable,
	plural,
	rowAction,
	sizeInput,
	strong,
	textInput,
	toast,
	userText
} from '../../lib/index.js'
import {BUILT_IN_USER} from '../buckets/usage.js'
import {createKey} from './create-key.js'
import {confirmChange, enableAction} from './parts.js'

/** @param {Visit} visit */
async function create(visit) {
	const name = textInput({required: true})
	const email = textInput({inputmode: 'email'})
	const reuse = checkInput(false)
	const reuseField = checkbox(
		'Reuse the name',
		reuse,
		'The new account inherits the objects and grants of the deleted one.'
	)
	reuseField.hidden = true
	name.addEventListener('input', () => {
		reuseField.hidden = true
		reuse.checked = false
	})
	const onsubmit = async () => {
		const body = {
			name: name.value.trim(),
			email: email.value.trim() || undefined,
			reuseName: reuse.checked
		}
		try {
			await admin('POST', '/users', {body})
		} catch (error) {
			if (!(error instanceof ApiError)) throw error
			if (error.reason === 'InvalidEmail' || error.reason === 'EmailInUse')
				throw new InputError(email, error.message)
			if (error.reason !== 'NameOfDeletedUser') throw error
			reuseField.hidden = false
			throw new InputError(
				name,
				'A deleted account had this name. Choose another, or reuse it below.'
			)
		}
		toast(`Created the account ${body.name}. It needs a key to sign in.`)
	}
	const isCreated = await formDialog(
		{title: 'Create account', submit: 'Create', onsubmit, errorAt: name},
		field('Name', name, 'Up to 64 letters, digits and . _ - + = @'),
		reuseField,
		field('E-mail address', email, 'Optional. An ACL can name it; nothing is sent to it.')
	)
	if (isCreated) await visit.reload()
}

/** @type {(visit: Visit, user: User) => Child[]} */
function actions(visit, {name, isEnabled, keyCount, bucketCount, limits}) {
	const path = `/users/${encodeURIComponent(name)}`
	const newKey = rowAction('Create a key for', 'key', name, () => createKey(visit, name))
	newKey.title = 'Create a key'
	const common = [
		limits &&
			can('admin:GetAccountLimits') &&
			rowAction('Limits', 'operations', `of ${name}`, () => editLimits(visit, name)),
		can() && newKey
	]
	if (name === BUILT_IN_USER) return common
	const remove = () => {
		if (bucketCount > 0)
			throw new Error(
				`${name} owns ${plural(bucketCount, 'bucket')}. Delete those first, or disable the account.`
			)
		return confirmChange(visit, {
			title: `Delete ${name}?`,
			text: `This permanently deletes the account and its ${plural(keyCount, 'key')}.`,
			submit: 'Delete account',
			typed: name,
			action: () => admin('DELETE', path),
			done: `Deleted ${name}.`
		})
	}
	return [
		enableAction(visit, {
			name,
			path,
			isEnabled,
			title: `Disable ${name}?`,
			text: 'All its keys and shared links stop working at once. What it has granted to others or made public stays accessible.',
			submit: 'Disable account'
		}),
		can() && rowAction('Delete', 'trash', name, remove),
		common
	]
}

/** @param {Visit} visit */
async function list(visit) {
	/** @type {{users: User[]}} */
	const {users: rows} = await admin('GET', '/users', {signal: visit.signal})
	/** @type {(number: number, noun: string, user: User, href: string) => HTMLElement} */
	const counted = (number, noun, user, href) =>
		h('a', {href, 'aria-label': `${plural(number, noun)} of ${user.name}`}, count(number))
	/** @param {User} user */
	const nameCell = ({name, email}) => {
		const note = name === BUILT_IN_USER ? 'Built in; has the root key' : email
		return div('lines', strong(userText(name)), note && muted('span', userText(note)))
	}
	return pagedTable({
		caption: 'Accounts',
		rows,
		view: visit.view,
		text: user => `${user.name} ${user.email ?? ''}`,
		columns: [
			['Account', nameCell],
			['ID', user => user.accountId, 'secondary'],
			[
				'State',
				user =>
					div(
						'row',
						user.isEnabled ? badge('Active', 'ok') : badge('Disabled'),
						Object.keys(user.limits ?? {}).length > 0 && badge('Limited', 'info')
					)
			],
			[
				'Keys',
				user => counted(user.keyCount, 'key', user, link(['access', 'keys'], {user: user.name})),
				'numeric secondary'
			],
			[
				'Buckets',
				user => counted(user.bucketCount, 'bucket', user, link(['buckets'], {owner: user.name})),
				'numeric secondary'
			],
			['Created', user => dateTime(user.createdMilliseconds ?? NaN), 'secondary'],
			['', user => actions(visit, user)]
		]
	})
}

/** @type {Section} */
export const users = {
	label: 'Accounts',
	needs: 'admin:ListIdentities',
	subtitle: 'An account owns buckets, and acts through its keys and its IAM users and roles.',
	createLabel: 'Create account',
	create,
	list
}

/** @type {(visit: Visit, name: string) => Promise<void>} */
async function editLimits({signal, reload}, name) {
	const path = `/users/${encodeURIComponent(name)}/limits`
	const {limits, storedBytes} = await admin('GET', path, {signal})
	const size = sizeInput('Stored size', limits.bytes)
	const requests = numberInput(limits.requestsPerSecond, 1)
	const rate = sizeInput('Transfer per second', limits.bytesPerSecond)
	const onsubmit = () => {
		const rates = {requestsPerSecond: numberOf(requests), bytesPerSecond: rate.read()}
		return admin('PUT', path, {body: {...limits, ...rates, bytes: size.read()}})
	}
	const readOnly = !can('admin:SetAccountLimits')
	await formDialog(
		{title: `Limits of ${name}`, submit: 'Save limits', onsubmit, readOnly},
		muted('p', 'An empty field means no limit.'),
		field('Stored size', size.control, storedBytes >= 0 && `${bytes(storedBytes)} used.`),
		field('Requests per second', requests),
		field('Transfer per second', rate.control)
	)
	await reload()
}
