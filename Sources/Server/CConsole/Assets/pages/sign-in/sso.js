// Sign-in through an OIDC provider. The gateway redeems the code and checks the token.

import {
	button,
	describeError,
	div,
	loadingState,
	notice,
	readText,
	replace,
	send,
	visible,
	withStorage
} from '../../lib/index.js'
import {authenticate} from './authenticate.js'

const STORAGE_KEY = 'dstorage.sso'

/** @type {(step: string, body?: object) => Promise<any>} */
async function request(step, body) {
	const headers = {'content-type': 'application/json'}
	const init = body ? {method: 'POST', headers, body: JSON.stringify(body)} : {}
	return JSON.parse(await readText(await send(`/-/sso/${step}`, init, {})))
}

/** @param {string} provider */
async function start(provider) {
	const redirectUri = location.origin + location.pathname
	const {url, ...pending} = await request('start', {provider, redirectUri})
	sessionStorage.setItem(STORAGE_KEY, JSON.stringify({...pending, hash: location.hash}))
	location.assign(url)
}

/** @returns {Promise<SsoCredentials[]>} One for each account, if a provider redirected here. */
async function finish() {
	const reply = Object.fromEntries(new URLSearchParams(location.search))
	const {code, state, iss, error} = reply
	if (!code && !error) return []
	const pending = JSON.parse(withStorage(storage => storage.getItem(STORAGE_KEY)) ?? '{}')
	withStorage(storage => storage.removeItem(STORAGE_KEY))
	history.replaceState(null, '', location.pathname + (pending.hash ?? ''))
	if (!state || state !== pending.state)
		throw new Error('It was not started in this tab. Try again.')
	if (error) throw new Error(`The provider refused: ${reply.error_description ?? error}`)
	const first = await request('finish', {flow: pending.flow, state, code, iss})
	return [first, ...first.others]
}

/** @param {(session: Session) => Promise<void>} onSignIn */
export function singleSignOn(onSignIn) {
	const [outcome, providers] = [div('sso', location.search ? loadingState() : null), div('sso')]
	/** @param {unknown} error */
	const fail = error =>
		replace(outcome, notice('danger', 'Single sign-on failed', visible(describeError(error))))
	/** @type {(label: string, run: () => Promise<void>) => Child} */
	const choice = (label, run) => button(visible(label), {onclick: () => run().catch(fail)})
	/** @param {SsoCredentials} issued */
	const enter = async issued => {
		const started = await authenticate(issued.accessKey, issued.secretKey, issued.sessionToken)
		const expires = Math.min(started.expires, Date.parse(issued.expires) - started.clockOffset)
		await onSignIn({...started, expires, isSso: true, name: issued.name})
	}
	/** @param {SsoCredentials[]} all */
	const choose = all =>
		all.length === 1
			? enter(all[0])
			: replace(
					outcome,
					all.map(one => choice(`Use the account ${one.account}`, () => enter(one)))
				)
	finish().then(choose).catch(fail)
	/** @param {{name: string, displayName: string}} provider */
	const offer = ({name, displayName}) =>
		choice(`Continue with ${displayName || name}`, () => start(name))
	// Keys work without the list, which a gateway without a quorum lacks.
	request('providers').then(list => replace(providers, list.providers.map(offer)), console.warn)
	return [outcome, providers]
}
