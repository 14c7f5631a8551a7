// Buttons, and the messages that report their outcome.

import {div, h, uniqueId, visible} from '../dom.js'
import {describeError, isAbort} from '../errors.js'
import {icon} from '../icons.js'
import {notice, TONE_ICONS} from './layout.js'

const TOASTS_MAX = 4
const TOAST_MILLISECONDS = 6000

/**
 * Marks a button as busy while `work` runs. It stays focusable, and further presses are ignored.
 * @param {HTMLElement} control
 * @param {() => unknown} work
 */
export async function whileBusy(control, work) {
	if (control.classList.contains('busy')) return
	const result = work()
	if (!(result instanceof Promise)) return
	control.classList.add('busy')
	control.setAttribute('aria-disabled', 'true')
	try {
		await result
	} finally {
		control.classList.remove('busy')
		control.removeAttribute('aria-disabled')
	}
}

/** @type {(label: string, options?: ButtonOptions) => HTMLButtonElement} */
export function button(label, options = {}) {
	const {kind, iconOnly, small, disabled, onclick, type = 'button'} = options
	const name = options.name ?? (iconOnly ? label : null)
	const element = h(
		'button',
		{
			type,
			disabled,
			class: ['button', kind, small && 'small', iconOnly && 'icon-only'].filter(Boolean).join(' '),
			title: iconOnly ? visible(label) : null,
			'aria-label': name && visible(name)
		},
		options.icon && icon(options.icon),
		!iconOnly && h('span', null, label)
	)
	if (onclick) {
		element.addEventListener('click', event => {
			whileBusy(element, () => onclick(event)).catch(reportError)
		})
	}
	return element
}

/** @type {(label: string, icon: string, options: ButtonOptions) => HTMLButtonElement} */
export const iconButton = (label, icon, options) =>
	button(label, {kind: 'ghost', icon, iconOnly: true, ...options})

/** @type {(label: string, icon: string, subject: string, onclick: () => unknown) => HTMLElement} */
export const rowAction = (label, icon, subject, onclick) =>
	iconButton(label, icon, {name: `${label} ${subject}`, onclick})

/**
 * Shows an error in the open dialog, or else as a toast. A cancellation is not shown.
 * @param {unknown} error
 */
export function reportError(error) {
	if (isAbort(error)) return
	const text = visible(describeError(error))
	const body = [...document.querySelectorAll('dialog[open] .dialog-body')].at(-1)
	if (!body) {
		toast(text, 'danger')
		return
	}
	body.querySelector(':scope > .reported')?.remove()
	const report = div('reported', notice('danger', null, text))
	body.prepend(report)
	report.scrollIntoView({block: 'nearest'})
}

/** The live region of toasts. The shell puts it on the page. */
export const toasts = h('div', {class: 'toasts', 'aria-live': 'polite'})

/**
 * A short message in a corner. One of tone `danger` stays until it is dismissed.
 * @type {(text: Child, tone?: Tone) => void}
 */
export function toast(text, tone = 'ok') {
	const element = h(
		'div',
		{class: `toast tone-${tone}`, role: tone === 'danger' ? 'alert' : 'status'},
		icon(TONE_ICONS[tone]),
		div('toast-text', typeof text === 'string' ? visible(text) : text)
	)
	const dismiss = () => element.remove()
	element.append(iconButton('Dismiss', 'close', {small: true, onclick: dismiss}))
	for (const other of [...toasts.children]) {
		if (other.textContent === element.textContent) other.remove()
	}
	toasts.append(element)
	if (toasts.childElementCount > TOASTS_MAX) toasts.firstElementChild?.remove()
	if (tone !== 'danger') setTimeout(dismiss, TOAST_MILLISECONDS)
}

/**
 * Copies to the clipboard, also over HTTP, where `navigator.clipboard` is absent.
 * @param {string} text
 */
export async function copyText(text) {
	let isCopied = false
	/** @param {ClipboardEvent} event */
	const provide = event => {
		event.clipboardData?.setData('text/plain', text)
		event.preventDefault()
		isCopied = true
	}
	document.addEventListener('copy', provide)
	document.execCommand('copy')
	document.removeEventListener('copy', provide)
	if (isCopied) return
	if (!navigator.clipboard)
		throw new Error('The browser refused to copy. Select the text and copy it.')
	await navigator.clipboard.writeText(text)
}

/**
 * A read-only value with a button that copies it.
 * @type {(label: string, value: string) => HTMLElement}
 */
export function copyField(label, value) {
	const id = uniqueId()
	const input = h('input', {id, value, class: 'mono', readonly: true, autocomplete: 'off'})
	input.addEventListener('focus', () => input.select())
	const outcome = h('span', {class: 'copied', role: 'status'})
	const copy = async () => {
		await copyText(value)
		outcome.textContent = 'Copied'
		setTimeout(() => outcome.replaceChildren(), 2000)
	}
	return div(
		'field',
		div('row', h('label', {for: id}, label), outcome),
		div('input-group', input, button('Copy', {icon: 'copy', onclick: copy}))
	)
}
