// Asks the gateway what the signed-in key may do, so that pages can omit the rest.

import {admin} from './api.js'
import {div, replace} from './dom.js'
import {ApiError} from './errors.js'
import {session} from './session.js'
import {button} from './ui/controls.js'

/** @typedef {{bucket: string, isNew?: boolean, signal: AbortSignal}} Scope */

/** Stands for a name that the user has yet to choose. */
export const ANY_NAME = 'any-name'
const TIMEOUT_MILLISECONDS = 10_000

/** The shell puts it below each page. */
export const deniedNote = div('denied-note row muted')
/** @type {unknown} The sign-in that has chosen to see denied actions. */
let showsAllFor

// A policy may allow only certain names or values, which no check can foresee.
function drawNote() {
	const showsAll = showsAllFor === session()
	const onclick = () => {
		showsAllFor = showsAll ? undefined : session()
		window.dispatchEvent(new HashChangeEvent('hashchange'))
	}
	const text = `Actions that this key is denied are ${showsAll ? 'shown' : 'hidden'}.`
	replace(deniedNote, text, button(showsAll ? 'Hide them' : 'Show them', {small: true, onclick}))
}

/** Without a response, as without a quorum, `can` goes by what the sign-in found. */
export async function readCaller() {
	const current = session()
	try {
		current.caller = await admin('GET', '/permissions', {timeout: TIMEOUT_MILLISECONDS})
	} catch (error) {
		if (!(error instanceof ApiError)) throw error
	}
}

/**
 * If the gateway cannot tell, as without a quorum, all is offered and may be refused later.
 * @template {string} Name
 * @param {Scope} scope
 * @param {Record<Name, Check[]>[]} rows What each control needs: up to 250 checks in all.
 * @returns {Promise<Record<Name, boolean>[]>}
 */
export async function permitted({bucket, isNew, signal}, rows) {
	const checks = rows.flatMap(row => Object.values(row).flat())
	const denied = new Set()
	try {
		const options = {body: {bucket, isNew, checks}, signal, timeout: TIMEOUT_MILLISECONDS}
		const {allowed} = await admin('POST', '/permissions', options)
		for (const [i, check] of checks.entries()) if (!allowed[i]) denied.add(check)
	} catch (error) {
		if (!(error instanceof ApiError)) throw error
	}
	signal.throwIfAborted()
	if (denied.size > 0 && !deniedNote.hasChildNodes()) drawNote()
	if (showsAllFor === session()) denied.clear()
	/** @type {(entry: [string, Check[]]) => any} */
	const decide = ([name, needs]) => [name, !needs.some(check => denied.has(check))]
	return rows.map(row => /** @type {any} */ (Object.fromEntries(Object.entries(row).map(decide))))
}

/**
 * @param {Scope} scope
 * @param {string[]} actions On the bucket itself.
 * @returns {Promise<Record<string, boolean>>}
 */
export async function permittedActions(scope, actions) {
	const row = Object.fromEntries(actions.map(action => [action, [{action}]]))
	return (await permitted(scope, [row]))[0]
}
