// The list of access keys, and what can be done to one.

import {
	admin,
	ago,
	badge,
	button,
	can,
	copyText,
	dateTime,
	dialog,
	div,
	emptyState,
	formDialog,
	h,
	link,
	muted,
	p,
	pagedTable,
	rowAction,
	toast,
	userText
} from '../../lib/index.js'
import {BUILT_IN_USER} from '../buckets/usage.js'
import {createKey} from './create-key.js'
import {confirmChange, enableAction, expiryField, labelled, policyText, when} from './parts.js'

/** @type {(key: Key) => string} */
const pathOf = key => `/keys/${encodeURIComponent(key.id)}`

/** @type {(key: Key) => string} */
const userOf = key => key.user ?? BUILT_IN_USER

/** @param {Key} key */
function state(key) {
	if (!key.isEnabled) return badge('Disabled')
	if (key.isUserDisabled) return badge('Account disabled')
	return key.isExpired ? badge('Expired', 'warn') : badge('Active', 'ok')
}

/**
 * @param {Visit} visit
 * @param {Key} key
 */
async function showPolicy({signal}, key) {
	/** @type {{policy?: string}} */
	const {policy = ''} = await admin('GET', `${pathOf(key)}/policy`, {signal})
	dialog(
		{title: `Policy of ${key.id}`, wide: true},
		muted('p', 'To change it, create a new key and delete this one.'),
		policyText(policy),
		div('row form-actions', button('Copy', {icon: 'copy', onclick: () => copyText(policy)}))
	)
}

/**
 * @param {Visit} visit
 * @param {Key} key
 */
async function changeExpiry(visit, key) {
	const expiry = expiryField({initial: 'days', amount: 90, yearsMax: 100, mayLast: true})
	const onsubmit = () => {
		const expiresSeconds = expiry.read()
		const path = `${pathOf(key)}/expiry`
		return expiresSeconds ? admin('PUT', path, {body: {expiresSeconds}}) : admin('DELETE', path)
	}
	const end = key.expiresMilliseconds
	const now = p(`Current expiry: ${end ? dateTime(end) : 'never'}. The new one counts from now.`)
	if (
		!(await formDialog(
			{title: `Expiry of ${key.id}`, submit: 'Save expiry', onsubmit},
			now,
			expiry.field
		))
	)
		return
	toast('Saved the expiry.')
	await visit.reload()
}

/** @type {(visit: Visit, key: Key) => Child[]} */
function actions(visit, key) {
	const {id, lastUsedMilliseconds: used} = key
	const text = [
		labelled(id, key.label),
		p(
			'Its requests and shared links stop working at once. ',
			used ? `It was last used ${ago(used)}.` : 'No use is recorded.'
		)
	]
	const remove = () =>
		confirmChange(visit, {
			title: 'Delete this key permanently?',
			text,
			submit: 'Delete key',
			action: () => admin('DELETE', pathOf(key)),
			done: `Deleted ${id}.`
		})
	return [
		can() && rowAction('Change expiry', 'clock', id, () => changeExpiry(visit, key)),
		enableAction(visit, {
			name: id,
			path: pathOf(key),
			isEnabled: key.isEnabled,
			title: 'Disable this key?',
			text,
			submit: 'Disable key'
		}),
		can() && rowAction('Delete', 'trash', id, remove)
	]
}

/** @param {Visit} visit */
async function list(visit) {
	/** @type {{keys: Key[]}} */
	const {keys: all} = await admin('GET', '/keys', {signal: visit.signal})
	const user = visit.query.get('user')
	const rows = all.filter(key => !user || userOf(key) === user)
	rows.sort((a, b) => b.createdMilliseconds - a.createdMilliseconds)
	const scope =
		user &&
		p('Keys of ', userText(user), ' · ', h('a', {href: link(['access', 'keys'])}, 'Show all'))
	if (rows.length === 0) {
		const text = 'Give each application its own key. The root key is not listed here.'
		return [scope, emptyState('key', 'No access keys', text)]
	}
	/** @param {Key} key */
	const permissions = key => {
		const onclick = () => showPolicy(visit, key)
		if (!key.hasPolicy) return muted('span', key.iamUser ? `IAM user ${key.iamUser}` : 'Full')
		return button('Restricted', {icon: 'eye', name: `Restricted: policy of ${key.id}`, onclick})
	}
	/** @type {(key: Key) => Child} Phones have no room for the columns. */
	const keyCell = key => [
		labelled(key.id, key.label),
		div(
			'row phone-only',
			state(key),
			userText(userOf(key)),
			(key.hasPolicy || key.iamUser) && permissions(key)
		)
	]
	const table = pagedTable({
		caption: 'Keys',
		rows,
		view: visit.view,
		text: key => `${key.id} ${key.label} ${userOf(key)} ${key.iamUser ?? ''}`,
		columns: [
			['Key', keyCell],
			['Account', key => userText(userOf(key)), 'secondary'],
			['State', state, 'secondary'],
			['Permissions', permissions, 'secondary'],
			['Last used', key => when(key.lastUsedMilliseconds), 'secondary'],
			['Expires', key => when(key.expiresMilliseconds), 'secondary'],
			['', key => actions(visit, key)]
		]
	})
	return [scope, table]
}

/** @type {Section} */
export const keys = {
	label: 'Access keys',
	needs: 'admin:ListIdentities',
	subtitle:
		'A key acts for an account or an IAM user. A policy can narrow it to a bucket or a prefix.',
	createLabel: 'Create key',
	create: visit => createKey(visit),
	list
}
