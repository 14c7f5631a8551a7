// Modal dialogs. The browser traps the focus, closes them on Escape and restores the focus.

import {code, div, h, uniqueId, userText} from '../dom.js'
import {textInput} from '../inputs.js'
import {button, iconButton, reportError} from './controls.js'
import {field, form, InputError} from './forms.js'
import {asUserText} from './layout.js'

/**
 * Opens a dialog. Leaving the page closes it.
 * @param {{title: Child, wide?: boolean, onclose?: () => void}} options
 * @param {...Child} children
 * @returns {{close: () => void, element: HTMLDialogElement}}
 */
export function dialog({title, wide, onclose}, ...children) {
	const id = uniqueId()
	const body = div('dialog-body', children)
	const element = h('dialog', {class: wide ? 'wide' : null, 'aria-labelledby': id})
	const close = () => element.close()
	const closeButton = iconButton('Close', 'close', {onclick: close})
	element.append(div('dialog-header', h('h2', {id}, asUserText(title)), closeButton), body)
	element.addEventListener('close', () => {
		element.remove()
		onclose?.()
	})
	document.body.append(element)
	element.showModal()
	const first =
		body.querySelector('[autofocus]') ?? body.querySelector('input:enabled, select, textarea')
	if (first instanceof HTMLElement) first.focus()
	return {close, element}
}

/** Closes every dialog. */
export function closeDialogs() {
	for (const element of document.querySelectorAll('dialog')) element.close()
}

/**
 * A form in a dialog, which closes when `onsubmit` succeeds. If `onsubmit` throws or returns false,
 * the dialog stays open.
 * @param {FormOptions & {title: Child, wide?: boolean}} options
 * @param {...Child} children
 * @returns {Promise<boolean>} Whether it was submitted successfully. If the dialog is closed while
 *   `onsubmit` runs, this waits for the outcome.
 */
export function formDialog({title, wide, onsubmit, ...options}, ...children) {
	return new Promise(resolve => {
		let isRunning = false
		let isDone = false
		const submit = async () => {
			isRunning = true
			try {
				isDone = (await onsubmit()) !== false
			} catch (error) {
				if (opened.element.open) throw error
				reportError(error)
			} finally {
				isRunning = false
				if (!opened.element.open) resolve(isDone)
			}
			if (isDone) opened.close()
		}
		const onclose = () => {
			if (!isRunning) resolve(isDone)
		}
		const cancel = button('Cancel', {onclick: () => opened.close()})
		const content = form(
			{...options, onsubmit: submit, actions: [cancel, options.actions]},
			children
		)
		const opened = dialog({title, wide, onclose}, content)
	})
}

/**
 * Asks before an action, and runs it.
 * @param {Confirmation} options `typed` is a name that must be typed to confirm.
 * @returns {Promise<boolean>} Whether the action succeeded.
 */
export function confirmAction({title, text, submit, typed, danger = true, action}) {
	const input = textInput()
	const onsubmit = async () => {
		if (typed && input.value.trim() !== typed.trim()) {
			throw new InputError(input, 'The text does not match. Type it exactly as shown.')
		}
		await action()
	}
	const label = typed && ['Type ', code(userText(typed)), ' to confirm']
	return formDialog(
		{title, submit, danger, onsubmit},
		div('prose', text),
		label && field(label, input)
	)
}
