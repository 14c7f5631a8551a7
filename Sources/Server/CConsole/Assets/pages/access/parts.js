// What the sections of the Access and IAM areas share.

import {
	admin,
	ago,
	button,
	can,
	confirmAction,
	dateTime,
	dialog,
	div,
	field,
	h,
	InputError,
	muted,
	notice,
	numberInput,
	rowAction,
	select,
	shownFor,
	span,
	strong,
	textInput,
	toast,
	userText,
	visible
} from '../../lib/index.js'

const UNITS = {minutes: 60, hours: 3600, days: 86400, years: 31557600}

/** @type {(milliseconds: number | undefined) => HTMLElement} */
export const when = milliseconds =>
	milliseconds === undefined
		? muted('span', 'Never')
		: h('span', {class: 'nowrap', title: dateTime(milliseconds)}, ago(milliseconds))

/** @type {(id: string, label: string) => HTMLElement} */
export const labelled = (id, label) =>
	div('lines', label && strong(userText(label)), span('mono identifier', id))

/** @param {string} text */
export const policyText = text =>
	h(
		'pre',
		{class: 'policy-text', tabindex: 0},
		text.split(/([\t\r\n])/).map((part, i) => (i % 2 ? part : visible(part)))
	)

/**
 * Asks, runs an action and reloads the list.
 * @param {Visit} visit
 * @param {Confirmation & {done: string}} options
 */
export async function confirmChange(visit, options) {
	if (!(await confirmAction(options))) return
	toast(options.done)
	await visit.reload()
}

/** @returns {{field: HTMLElement, read: () => string}} */
export function labelField() {
	const input = textInput({maxlength: 64})
	const read = () => {
		const label = input.value.trim()
		if (new TextEncoder().encode(label).length > 128)
			throw new InputError(input, 'Use at most 128 bytes.')
		if (/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u.test(label)) {
			throw new InputError(input, 'A label must not contain control characters.')
		}
		return label
	}
	return {field: field('Label', input, 'Optional. Says what it is for.'), read}
}

/**
 * @param {{initial: keyof UNITS | 'never', amount: number, yearsMax: number, mayLast: boolean}} options
 * @returns {{field: HTMLElement, read: () => number | undefined}} Seconds; undefined for never.
 */
export function expiryField({initial, amount, yearsMax, mayLast}) {
	const units = Object.fromEntries(Object.keys(UNITS).map(name => [name, `In ${name}`]))
	const unit = select(mayLast ? {never: 'Never', ...units} : units, initial)
	const input = numberInput(amount, 1)
	input.required = true
	const read = () => {
		if (unit.value === 'never') return undefined
		const seconds = input.valueAsNumber * UNITS[/** @type {keyof UNITS} */ (unit.value)]
		if (seconds > yearsMax * UNITS.years)
			throw new InputError(input, `The limit is ${yearsMax} years.`)
		return seconds
	}
	const amountField = shownFor(unit, Object.keys(UNITS), field('How many', input))
	return {field: div('field-pair', field('Expires', unit), amountField), read}
}

/**
 * Shows a secret that the cluster never returns again. It leaves the page with the dialog.
 * @param {string} title
 * @param {...Child} children
 */
export function showOnce(title, ...children) {
	const done = button('Done', {kind: 'primary', onclick: () => opened.close()})
	const opened = dialog(
		{title},
		notice(
			'warn',
			'Copy the secret now',
			'It is shown only once. If it is lost, create a new one.'
		),
		children,
		div('row form-actions', done)
	)
	// A stray Escape would discard the secret. Browsers let a second one through.
	opened.element.addEventListener('cancel', event => event.preventDefault())
}

/** @type {(visit: Visit, subject: Switchable) => Child} */
export function enableAction(visit, {name, path, isEnabled, ...question}) {
	const enable = async () => {
		await admin('POST', `${path}/enable`)
		toast(`Enabled ${name}.`)
		await visit.reload()
	}
	const action = () => admin('POST', `${path}/disable`)
	const disable = () => confirmChange(visit, {...question, action, done: `Disabled ${name}.`})
	return isEnabled
		? can('admin:DisableAccess') && rowAction('Disable', 'ban', name, disable)
		: can() && rowAction('Enable', 'play', name, enable)
}
