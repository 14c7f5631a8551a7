// Join tokens: their list, creation and revocation.

import {
	admin,
	badge,
	can,
	code,
	copyField,
	dateTime,
	emptyState,
	field,
	formDialog,
	p,
	pagedTable,
	rowAction,
	select
} from '../../lib/index.js'
import {confirmChange, expiryField, labelField, labelled, showOnce, when} from './parts.js'

/** @type {Strings} */
const ROLES = {storage: 'Storage nodes', gateway: 'Gateways'}
/** @type {Strings} */
const STATES = {valid: 'Valid', expired: 'Expired', revoked: 'Revoked'}

/** @param {Visit} visit */
async function create(visit) {
	const label = labelField()
	const role = select(ROLES)
	const expiry = expiryField({initial: 'hours', amount: 24, yearsMax: 10, mayLast: false})
	/** @type {{token: string, expiresMilliseconds: number} | undefined} */
	let created
	const onsubmit = async () => {
		const body = {role: role.value, label: label.read(), expiresSeconds: expiry.read()}
		created = await admin('POST', '/tokens', {body})
	}
	await formDialog(
		{title: 'Create join token', submit: 'Create', onsubmit},
		label.field,
		field('Admits', role, 'Any number of them, until it expires or is revoked.'),
		expiry.field
	)
	if (!created) return
	const end = dateTime(created.expiresMilliseconds)
	showOnce(
		'Join token created',
		copyField('Join token', created.token),
		p(
			'Put it in a file that ',
			code('JOIN_TOKEN_FILE'),
			` names on the new node. It expires on ${end}.`
		)
	)
	await visit.reload()
}

/** @param {Visit} visit */
async function list(visit) {
	/** @type {{tokens: Token[]}} */
	const {tokens: rows} = await admin('GET', '/tokens', {signal: visit.signal})
	if (rows.length === 0) {
		const text = 'Create one to add a storage node or a gateway.'
		return emptyState('server', 'No join tokens', text)
	}
	/** @param {Token} token */
	const revoke = ({id, label}) =>
		confirmChange(visit, {
			title: 'Revoke this token?',
			text: [labelled(id, label), p('It admits no more nodes. Those that have joined stay.')],
			submit: 'Revoke token',
			action: () => admin('DELETE', `/tokens/${encodeURIComponent(id)}`),
			done: `Revoked ${id}.`
		})
	return pagedTable({
		caption: 'Tokens',
		rows: rows.reverse(),
		view: visit.view,
		text: token => `${token.id} ${token.label} ${token.role} ${token.state}`,
		columns: [
			['Token', token => labelled(token.id, token.label)],
			['Admits', ({role}) => ROLES[role] ?? role, 'secondary'],
			['State', ({state}) => badge(STATES[state] ?? state, state === 'valid' ? 'ok' : 'neutral')],
			['Created', token => when(token.createdMilliseconds), 'secondary'],
			['Expires', token => when(token.expiresMilliseconds), 'secondary'],
			[
				'',
				token =>
					token.state === 'valid' &&
					can('admin:RevokeJoinToken') &&
					rowAction('Revoke', 'ban', token.id, () => revoke(token))
			]
		]
	})
}

/** @type {Section} */
export const tokens = {
	label: 'Join tokens',
	needs: 'admin:ListJoinTokens',
	subtitle: 'A join token lets new nodes join without CLUSTER_SECRET.',
	createLabel: 'Create token',
	create,
	list
}
