// Forms that show errors where the value was typed.

import {div, h, replace, uniqueId, visible} from '../dom.js'
import {ApiError, describeError, isAbort} from '../errors.js'
import {button, whileBusy} from './controls.js'
import {notice} from './layout.js'

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Control */

const CONTROLS = 'input, select, textarea'

/** Thrown by a form's `onsubmit` to show a message at one control. */
export class InputError extends Error {
	/**
	 * @param {HTMLElement} control
	 * @param {string} message
	 */
	constructor(control, message) {
		super(message)
		this.control = control
	}
}

/**
 * The control may be a wrapper, such as an `input-group`; the label then belongs to its first input.
 * @type {(label: Child, control: HTMLElement, hint?: Child) => HTMLElement}
 */
export function field(label, control, hint) {
	const input = control.querySelector(CONTROLS) ?? control
	input.id ||= uniqueId()
	input.setAttribute('aria-describedby', `${input.id}-error${hint ? ` ${input.id}-hint` : ''}`)
	control.addEventListener('input', () => fieldError(input, null))
	return div(
		'field',
		h('label', {for: input.id}, label),
		control,
		h('div', {class: 'field-error', id: `${input.id}-error`, 'aria-live': 'assertive'}),
		hint && h('div', {class: 'hint', id: `${input.id}-hint`}, hint)
	)
}

/**
 * Shows or clears the error of a control.
 * @type {(control: Element, message: string | null) => boolean}
 * @returns False if the control is in no `field`, so that there is no place for it.
 */
export function fieldError(control, message) {
	const place = control.closest('.field')?.querySelector('.field-error')
	if (!place) return false
	place.textContent = visible(message ?? '')
	if (message) control.setAttribute('aria-invalid', 'true')
	else control.removeAttribute('aria-invalid')
	return true
}

/** @type {(label: Child, control: HTMLInputElement, hint?: Child) => HTMLElement} */
export function checkbox(label, control, hint) {
	control.id ||= uniqueId()
	if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`)
	return div(
		'check',
		control,
		h('label', {for: control.id}, label),
		hint && h('div', {class: 'hint', id: `${control.id}-hint`}, hint)
	)
}

/**
 * @param {HTMLFormElement} element
 * @throws {InputError} For the first control that breaks its `required`, `min` or `pattern`.
 */
function validate(element) {
	for (const control of /** @type {NodeListOf<Control>} */ (element.querySelectorAll(CONTROLS))) {
		if (control.willValidate && !control.validity.valid) {
			throw new InputError(control, control.validationMessage)
		}
	}
}

/** @type {(options: FormOptions, ...children: Child[]) => HTMLFormElement} */
export function form({submit, onsubmit, errorAt, danger, readOnly, actions}, ...children) {
	const failure = div('form-failure')
	const submitButton = button(submit, {kind: danger ? 'danger' : 'primary', type: 'submit'})
	const footer = div('row form-actions', !readOnly && submitButton, actions)
	const element = h('form', {class: 'form', novalidate: true}, children, failure, footer)
	for (const control of readOnly ? element.querySelectorAll(CONTROLS) : []) {
		control.setAttribute(control.matches('textarea') ? 'readonly' : 'disabled', '')
	}

	/** @param {unknown} error */
	const show = error => {
		const isAboutValue = !(error instanceof ApiError) || [400, 404, 409].includes(error.status)
		const control = error instanceof InputError ? error.control : isAboutValue && errorAt
		const text = describeError(error)
		if (!control || !fieldError(control, text))
			replace(failure, notice('danger', null, visible(text)))
		if (control) control.focus()
	}
	const run = async () => {
		replace(failure)
		for (const control of element.querySelectorAll('[aria-invalid]')) fieldError(control, null)
		try {
			validate(element)
			await onsubmit()
		} catch (error) {
			if (!isAbort(error)) show(error)
		}
	}
	element.addEventListener('submit', event => {
		event.preventDefault()
		void whileBusy(submitButton, run)
	})
	return element
}
