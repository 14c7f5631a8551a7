// The sign-in screen.

import {
	ApiError,
	div,
	field,
	form,
	h,
	icon,
	InputError,
	isInvalidKey,
	notice,
	span,
	textInput,
	themeButtons
} from '../../lib/index.js'
import {authenticate} from './authenticate.js'
import {singleSignOn} from './sso.js'

/** @type {Record<string, [string, string]>} */
const ENDINGS = {
	expired: ['Your sign-in has expired', 'Sign in again to continue where you were.'],
	revoked: [
		'Your access key is no longer valid',
		'It was disabled or deleted, or it has expired. Sign in with another key.'
	],
	'sso-revoked': [
		'Your sign-in is no longer valid',
		'Its provider or account was removed or disabled.'
	],
	'sso-signed-out': [
		'You are signed out',
		'On a shared computer, sign out at your identity provider too.'
	]
}

const UNKNOWN_KEY =
	'This key is unknown, disabled or expired. Check the ID, or ask an administrator for a new key.'
const WRONG_SECRET =
	'The secret does not match this key. Check it and try again. If it is right, a proxy may be ' +
	'changing the Host header.'

/**
 * @param {string | undefined} ending Why the previous sign-in ended.
 * @param {(session: Session) => Promise<void>} onSignIn
 */
export function signInScreen(ending, onSignIn) {
	document.title = 'Sign in · dstorage'
	// The inputs have no name, so no submission can put them into a URL.
	const key = textInput({required: true, autocomplete: 'username'})
	const secret = textInput({required: true, type: 'password', autocomplete: 'current-password'})
	const token = textInput({pattern: '[ -~]*'})
	const onsubmit = async () => {
		const accessKey = key.value.trim()
		if (!/^[!-~]+$/.test(accessKey) || accessKey.includes(','))
			throw new InputError(key, UNKNOWN_KEY)
		try {
			const started = await authenticate(
				accessKey,
				secret.value.trim(),
				token.value.trim() || undefined
			)
			secret.value = ''
			await onSignIn(started)
		} catch (error) {
			const code = error instanceof ApiError ? error.code : ''
			if (code === 'InvalidToken' || code === 'ExpiredToken')
				throw new InputError(token, 'This token has expired, or does not belong to the key.')
			if (isInvalidKey(error)) throw new InputError(key, UNKNOWN_KEY)
			if (code === 'SignatureDoesNotMatch') throw new InputError(secret, WRONG_SECRET)
			throw error
		}
	}
	const message = ENDINGS[ending ?? '']
	return h(
		'main',
		{class: 'sign-in'},
		div('line brand', span('logo', icon('logo')), 'dstorage'),
		div(
			'sign-in-panel',
			h('div', null, h('h1', null, 'Sign in'), h('p', {class: 'subtitle'}, `to ${location.host}`)),
			message && h('div', {role: 'alert'}, notice('warn', ...message)),
			singleSignOn(onSignIn),
			form(
				{submit: 'Sign in', onsubmit},
				field('Access key ID', key),
				field('Secret access key', secret),
				field('Session token', token, 'Only for temporary credentials.')
			),
			!window.isSecureContext &&
				notice(
					'neutral',
					null,
					'This connection is not encrypted. Use it only on a network that you trust.'
				)
		),
		h(
			'p',
			{class: 'hint sign-in-note'},
			'The secret is neither sent nor stored. A sign-in lasts 8 hours, in this tab only.'
		),
		themeButtons()
	)
}
