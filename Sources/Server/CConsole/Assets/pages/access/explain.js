// Why a request would be allowed or denied, as `dstnode policy explain` reports it.

import {
	admin,
	card,
	div,
	field,
	form,
	h,
	muted,
	notice,
	replace,
	select,
	shownFor,
	textInput,
	visible
} from '../../lib/index.js'

const CALLERS = {account: 'An account key', iamUser: 'An IAM user', role: 'A role'}

async function list() {
	const [account, resource] = [textInput(), textInput()]
	const [name, action] = ['', 's3:GetObject'].map(value => textInput({value, required: true}))
	const caller = select(CALLERS)
	const result = h('div', {class: 'stack', role: 'status'})
	const onsubmit = async () => {
		replace(result)
		const inputs = {
			user: account,
			action,
			resource,
			...(caller.value !== 'account' && {[caller.value]: name})
		}
		const body = Object.fromEntries(
			Object.entries(inputs).map(([key, {value}]) => [key, value.trim() || undefined])
		)
		const {isAllowed, reason, notes, statements} = await admin('POST', '/policy/explain', {body})
		/** @param {Fields} one */
		const line = one =>
			`${one.effect} in ${one.policy}, ${one.statement}: ${one.mismatch ?? 'applies'}`
		replace(
			result,
			notice(isAllowed ? 'ok' : 'warn', isAllowed ? 'Allowed' : 'Denied', visible(reason)),
			[...statements.map(line), ...notes].map(text => muted('p', visible(text)))
		)
	}
	const fields = [
		div(
			'field-row',
			field('Account', account, 'Empty: anonymous, or dstorage for IAM.'),
			field('Caller', caller),
			shownFor(caller, ['iamUser', 'role'], field('Name', name))
		),
		div('field-row', field('Action', action), field('Resource', resource, 'BUCKET/KEY or an ARN.'))
	]
	return card({}, form({submit: 'Explain', onsubmit}, fields), result)
}

/** @type {Section} */
export const explain = {
	label: 'Explain',
	needs: 'admin:ExplainPolicy',
	subtitle: 'Why a request would be allowed or denied.',
	list
}
