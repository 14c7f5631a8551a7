// Controls for names, numbers, sizes and policies.

import {div, h} from './dom.js'
import {ApiError} from './errors.js'
import {InputError} from './ui/forms.js'
import {childText} from './xml.js'

const LITERAL = {autocomplete: 'off', autocapitalize: 'off', spellcheck: false}
const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** @type {(props?: Record<string, unknown>) => HTMLInputElement} */
export const textInput = props => h('input', {...LITERAL, ...props})

/** @type {(value: string, rows: number, placeholder?: string) => HTMLTextAreaElement} */
export const codeInput = (value, rows, placeholder) =>
	h('textarea', {...LITERAL, class: 'code-input', value, rows, placeholder})

/** @type {(checked: boolean) => HTMLInputElement} */
export const checkInput = checked => h('input', {type: 'checkbox', checked})

/** @type {(value: string | number | undefined, min: number, max?: number) => HTMLInputElement} */
export const numberInput = (value, min, max = 2 ** 31 - 1) =>
	h('input', {type: 'number', value, min, max})

/**
 * @param {Strings} labels By value.
 * @param {string} [value]
 * @returns {HTMLSelectElement}
 */
export function select(labels, value) {
	const options = Object.entries(labels).map(([key, label]) => h('option', {value: key}, label))
	return h('select', {value}, options)
}

/** @type {(input: HTMLInputElement) => number | undefined} */
export function numberOf(input) {
	return input.value === '' ? undefined : input.valueAsNumber
}

/**
 * Shows elements only while a control has certain values. Hidden controls are not validated.
 * @type {(control: HTMLSelectElement, values: string[], ...children: Child[]) => HTMLElement}
 */
export function shownFor(control, values, ...children) {
	const group = h('fieldset', null, children)
	const update = () => {
		group.disabled = !values.includes(control.value)
		group.hidden = group.disabled
	}
	control.addEventListener('change', update)
	update()
	return group
}

/**
 * A number with a unit. It starts in the largest unit that is exact, so saving does not round.
 * @param {string} label Of its field.
 * @param {number | undefined} size In bytes.
 * @returns {{control: HTMLElement, input: HTMLInputElement, read: () => number | undefined}}
 */
export function sizeInput(label, size) {
	const power = size ? SIZE_UNITS.findLastIndex((_, i) => size % 1024 ** i === 0) : 3
	const value = size === undefined ? '' : size / 1024 ** power
	const input = h('input', {type: 'number', min: 0, step: 'any', value})
	const unit = select(Object.fromEntries(SIZE_UNITS.entries()), String(power))
	unit.setAttribute('aria-label', `${label}: unit`)
	const read = () => {
		if (input.value === '') return undefined
		const total = Math.round(input.valueAsNumber * 1024 ** Number(unit.value))
		if (!Number.isSafeInteger(total)) throw new InputError(input, 'Enter a size below 8 PiB.')
		return total
	}
	return {control: div('input-group', input, unit), input, read}
}

/**
 * Sends a policy. If it is refused, selects the line that the gateway names.
 * @type {<T>(editor: HTMLTextAreaElement, send: () => Promise<T>) => Promise<T>}
 */
export async function submitPolicy(editor, send) {
	try {
		return await send()
	} catch (error) {
		if (!(error instanceof ApiError) || !error.code.startsWith('MalformedPolicy')) throw error
		const lines = editor.value.split('\n')
		const index = Number(childText(error.document, 'Line')) - 1
		if (index in lines) {
			const start = lines.slice(0, index).reduce((sum, line) => sum + line.length + 1, 0)
			editor.setSelectionRange(start, start + lines[index].length)
		}
		throw new InputError(editor, error.message)
	}
}
