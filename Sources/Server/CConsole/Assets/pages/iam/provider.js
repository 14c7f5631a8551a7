// The cards of an OIDC provider.

import {codeInput, facts, rowAction, select, session, textInput, userText} from '../../lib/index.js'
import {changedElsewhere} from '../buckets/settings-api.js'
import {BUILT_IN_USER} from '../buckets/usage.js'
import {PROVIDER} from './api.js'
import {ask, collection, editable, required} from './parts.js'

const LIST = 'Separated by spaces.'
/** @param {string} text */
const words = text => text.match(/\S+/g) ?? []
/** @param {string | string[]} value */
const input = value => textInput({value: [value].flat().join(' ')})
/** @param {Fields} values By label. */
const summary = values =>
	facts(
		Object.entries(values).map(([label, value]) => [
			label,
			userText([value].flat().join(' ') || '—')
		])
	)

/** @type {(page: EntityPage, client: Fields, save: (changes: Fields) => Promise<unknown>) => Child} */
function consoleCard(page, {clientId, displayName, scopes, hasClientSecret}, save) {
	const redirect = location.origin + location.pathname
	return editable(
		page,
		'Console sign-in',
		summary({
			'Client ID': clientId,
			'Display name': displayName,
			Scopes: scopes,
			'Redirect URI': redirect
		}),
		() => ({
			clientId: ['Client ID', input(clientId), 'Empty turns the sign-in off.'],
			...(hasClientSecret && {old: ['Stored secret', select({keep: 'Keep', drop: 'Remove'})]}),
			secret: [
				'Client secret',
				textInput({type: 'password', autocomplete: 'new-password'}),
				hasClientSecret ? 'Replaces the stored one.' : 'Empty for a public client.'
			],
			displayName: ['Display name', input(displayName)],
			scopes: ['Scopes', input(scopes), `Besides openid. ${LIST}`]
		}),
		({old, secret, ...values}) => {
			const clientSecret = secret || (old === 'drop' ? '' : undefined)
			const client = {...values, clientSecret, scopes: words(values.scopes)}
			return save({console: values.clientId ? client : undefined})
		}
	)
}

/** @param {EntityPage} page */
export async function providerCards(page) {
	const {visit, call} = page
	const read = async () => (await call(`Get${PROVIDER}Settings`)).Settings
	const stored = await read()
	const settings = JSON.parse(stored)
	const {mappings, policyClaim, jwksUrl, caCertificates = ''} = settings
	/** @param {Fields} changes */
	const save = async changes => {
		if ((await read()) !== stored) throw changedElsewhere()
		await call(`Put${PROVIDER}Settings`, {Settings: JSON.stringify({...settings, ...changes})})
	}
	/** @type {(title: string, row?: Fields) => unknown} */
	const edit = (title, row) =>
		ask(
			visit,
			title,
			{
				claim: ['Claim', required(row?.claim ?? 'groups')],
				value: ['Value', required(row?.value)],
				policies: ['Policies', input(row?.policies), LIST],
				groups: ['IAM groups', input(row?.groups), LIST]
			},
			values => {
				const next = {...values, policies: words(values.policies), groups: words(values.groups)}
				return save({
					mappings: row ? mappings.with(mappings.indexOf(row), next) : [...mappings, next]
				})
			}
		)
	/** @param {Fields} row */
	const name = row => `${row.claim} = ${row.value}`
	return [
		collection(page, {
			title: 'Mappings',
			noun: 'mapping',
			rows: mappings,
			name,
			detail: row => summary({Policies: row.policies, 'IAM groups': row.groups}),
			actions: row => rowAction('Edit', 'edit', name(row), () => edit('Edit mapping', row)),
			add: edit,
			remove: row => save({mappings: mappings.toSpliced(mappings.indexOf(row), 1)})
		}),
		collection(page, {
			title: 'Audiences',
			noun: 'audience',
			rows: (await call(`Get${PROVIDER}`)).ClientIDList,
			name: String,
			add: title =>
				ask(visit, title, {ClientID: ['Client ID', required()]}, values =>
					call(`AddClientIDTo${PROVIDER}`, values)
				),
			remove: ClientID => call(`RemoveClientIDFrom${PROVIDER}`, {ClientID})
		}),
		editable(
			page,
			'Policy claim',
			summary({Claim: policyClaim}),
			() => ({policyClaim: ['Claim', input(policyClaim), 'Its values name policies.']}),
			save
		),
		(visit.query.get('account') ?? session().caller?.account) === BUILT_IN_USER && [
			consoleCard(page, settings.console ?? {}, save),
			editable(
				page,
				'Connection',
				summary({'JWKS URL': jwksUrl, 'CA certificates': caCertificates ? 'Custom' : 'System'}),
				() => ({
					jwksUrl: ['JWKS URL', input(jwksUrl), 'Empty uses discovery.'],
					caCertificates: ['CA certificates', codeInput(caCertificates, 8), 'PEM. Optional.']
				}),
				save
			)
		]
	]
}
