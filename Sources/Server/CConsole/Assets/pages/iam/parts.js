// The dialogs and cards that the IAM pages are built from.

import {
	button,
	card,
	codeInput,
	div,
	field,
	formDialog,
	muted,
	rowAction,
	strong,
	submitPolicy,
	table,
	textInput,
	userText
} from '../../lib/index.js'
import {confirmChange, policyText} from '../access/parts.js'
import {templateButton} from './template.js'

export const required = (value = '') => textInput({value, required: true})

/** @type {(encoded: string) => HTMLTextAreaElement} IAM percent-encodes documents. */
const policyEditor = encoded =>
	codeInput(decodeURIComponent(encoded), 14, '{"Version": "2012-10-17", "Statement": [...]}')

/** @type {(encoded?: string) => Questions[string]} */
export function policyQuestion(encoded = '') {
	const editor = policyEditor(encoded)
	return ['Policy JSON', editor, templateButton(editor)]
}

/** @type {(label: string, encoded?: string) => Questions[string]} No template fits such a policy. */
export const trustQuestion = (label, encoded = '') => [label, policyEditor(encoded)]

/** @param {string} encoded */
export const showPolicy = encoded => policyText(decodeURIComponent(encoded))

/**
 * Asks for values, sends them and reloads the page.
 * @type {(visit: Visit, title: string, questions: Questions, send: (values: Fields) => Promise<unknown>) => Promise<void>}
 */
export async function ask(visit, title, questions, send) {
	const entries = Object.entries(questions)
	const fields = div(
		'form',
		entries.map(([, question]) => field(...question))
	)
	const editor = fields.querySelector('textarea')
	const run = () =>
		send(
			Object.fromEntries(
				entries.map(([name, [, input]]) => [
					name,
					input === editor ? input.value : input.value.trim()
				])
			)
		)
	const onsubmit = () => (editor ? submitPolicy(editor, run) : run())
	if (await formDialog({title, submit: 'Save', wide: !!editor, onsubmit}, fields))
		await visit.reload()
}

/** @type {(page: EntityPage, title: string, content: Child, questions: () => Questions, send: (values: Fields) => Promise<unknown>) => Child} */
export function editable({visit, mayChange}, title, content, questions, send) {
	const name = `Edit ${title.toLowerCase()}`
	const onclick = () => ask(visit, name, questions(), send)
	return card({title, actions: mayChange && button('Edit', {icon: 'edit', name, onclick})}, content)
}

/** @type {(page: EntityPage, options: Collection) => Child} */
export function collection({visit, mayChange}, {title, noun, rows = [], name, ...does}) {
	/** @param {unknown} row */
	const remove = row =>
		confirmChange(visit, {
			title: `Remove ${noun} ${name(row)}?`,
			text: 'This takes effect at once.',
			submit: 'Remove',
			action: () => does.remove(row),
			done: `Removed ${name(row)}.`
		})
	/** @type {Column<unknown>[]} */
	const columns = [
		['Name', row => div('lines', strong(userText(name(row))), does.detail?.(row))],
		[
			'',
			row =>
				mayChange && [
					does.actions?.(row),
					rowAction('Remove', 'trash', name(row), () => remove(row))
				]
		]
	]
	const label = `Add ${noun}`
	const actions = mayChange && button(label, {icon: 'plus', onclick: () => does.add(label)})
	return card(
		{title, actions},
		rows.length > 0 ? table({caption: title, columns, rows}) : muted('p', 'None.')
	)
}
