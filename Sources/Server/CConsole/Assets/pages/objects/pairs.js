// Shows and edits lists of names with values: tags and user metadata.

import {
	button,
	div,
	h,
	iconButton,
	InputError,
	muted,
	textInput,
	userText
} from '../../lib/index.js'

/**
 * @param {Pair[]} pairs
 * @param {string} none The text for an empty list.
 */
export function pairList(pairs, none) {
	if (pairs.length === 0) return muted('p', none)
	const rows = pairs.map(([name, value]) => [
		h('dt', null, userText(name)),
		h('dd', null, userText(value))
	])
	return h('dl', {class: 'facts pairs'}, rows)
}

/**
 * @param {{noun: string, pairs: Pair[], max: number, checkName?: (name: string) => string | null}}
 *   options `checkName` returns what is wrong with a name.
 * @returns {{element: HTMLElement, read: () => Pair[]}} `read` throws an `InputError`.
 */
export function pairEditor({noun, pairs, max, checkName}) {
	/** @type {Set<{name: HTMLInputElement, value: HTMLInputElement, initial: string, shown: string}>} */
	const rows = new Set()
	const list = div('pair-rows')
	/** @type {(label: string, value: string) => HTMLInputElement} */
	const input = (label, value) =>
		textInput({value, placeholder: label, 'aria-label': `${label} of ${noun}`})
	/** @param {Pair} pair */
	const addRow = ([text, initial]) => {
		const [name, value] = [input('Name', text), input('Value', initial)]
		// An input drops line breaks, so a value that was not edited is kept as it was.
		const row = {name, value, initial, shown: value.value}
		const onclick = () => {
			rows.delete(row)
			element.remove()
			add.disabled = false
			add.focus()
		}
		const remove = iconButton(`Remove ${noun}`, 'close', {onclick})
		const error = h('div', {class: 'field-error', 'aria-live': 'assertive'})
		const element = div('field', div('input-group', name, value, remove), error)
		list.append(element)
		add.disabled = rows.add(row).size >= max
		return name
	}
	const add = button(`Add ${noun}`, {
		icon: 'plus',
		small: true,
		onclick: () => addRow(['', '']).focus()
	})
	for (const pair of pairs) addRow(pair)
	if (pairs.length === 0) addRow(['', ''])

	const read = () => {
		/** @type {Map<string, string>} */
		const result = new Map()
		for (const {name, value, initial, shown} of rows) {
			if (!name.value && !value.value) continue
			if (!name.value) throw new InputError(name, 'Enter a name.')
			const problem = result.has(name.value) ? 'This name is used twice.' : checkName?.(name.value)
			if (problem) throw new InputError(name, problem)
			result.set(name.value, value.value === shown ? initial : value.value)
		}
		return [...result]
	}
	return {element: div('stack', list, add), read}
}
