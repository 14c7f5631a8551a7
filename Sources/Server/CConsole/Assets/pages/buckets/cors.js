// The form and the summary of a CORS rule.

import {
	checkbox,
	checkInput,
	children,
	childText,
	codeInput,
	div,
	field,
	h,
	InputError,
	muted,
	numberInput,
	numberOf,
	textInput,
	textOf,
	userText,
	xml
} from '../../lib/index.js'

const METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE']

/** @type {(rule: Element | undefined, name: string) => string[]} */
const valuesOf = (rule, name) => children(rule, name).map(textOf)

/** @type {Record<string, [RegExp, string]>} What a line must match, and the remedy. */
const SYNTAX = {
	AllowedOrigin: [
		/^(?!.*\*.*\*)(null|[^\sA-Z/]*\*[^\sA-Z/]*|[^\sA-Z/]+:\/\/[^\sA-Z/]+)$/,
		'Use scheme://host in lowercase, without a path or a final slash, and with at most one *.'
	],
	AllowedHeader: [/^[^\s,*]*\*?[^\s,*]*$/, 'Enter one name per line, with at most one *.'],
	ExposeHeader: [/^[\w!#$%&'+.^`|~-]+$/, 'Enter one name per line, without wildcards.']
}

/**
 * @param {Element | undefined} rule
 * @param {string} name
 * @param {string} placeholder
 */
function linesInput(rule, name, placeholder) {
	const stored = valuesOf(rule, name)
	const input = codeInput(stored.join('\n'), 3, placeholder)
	const write = () => {
		const lines = input.value
			.split('\n')
			.map(line => line.trim())
			.filter(Boolean)
		const [pattern, remedy] = SYNTAX[name]
		const bad = lines.find(line => !stored.includes(line) && !pattern.test(line))
		if (bad) throw new InputError(input, `"${bad}" would never match. ${remedy}`)
		return lines.map(line => xml(name, line))
	}
	return {input, write}
}

/** @type {RuleKind['editor']} */
function editor(rule) {
	const id = textInput({value: childText(rule, 'ID'), maxlength: 255})
	const origins = linesInput(rule, 'AllowedOrigin', 'https://app.example.com')
	const headers = linesInput(rule, 'AllowedHeader', '*')
	const exposed = linesInput(rule, 'ExposeHeader', 'ETag')
	const maxAge = numberInput(childText(rule, 'MaxAgeSeconds'), 0)
	const stored = rule ? valuesOf(rule, 'AllowedMethod') : ['GET']
	const methods = new Map(
		[...stored, ...METHODS].map(name => [name, checkInput(stored.includes(name))])
	)
	const boxes = [...new Set([...METHODS, ...stored])].map(label =>
		checkbox(label, /** @type {HTMLInputElement} */ (methods.get(label)))
	)
	const write = () => {
		const allowed = origins.write()
		if (allowed.length === 0)
			throw new InputError(origins.input, 'Enter at least one origin, or * for all.')
		const chosen = [...methods].filter(([, box]) => box.checked)
		if (chosen.length === 0)
			throw new InputError([...methods.values()][0], 'Choose at least one method.')
		return xml(
			'CORSRule',
			id.value && xml('ID', id.value),
			allowed,
			chosen.map(([name]) => xml('AllowedMethod', name)),
			headers.write(),
			exposed.write(),
			maxAge.value && xml('MaxAgeSeconds', numberOf(maxAge))
		)
	}
	const fields = [
		field('Allowed origins', origins.input, 'One per line. * matches any text.'),
		h(
			'fieldset',
			{class: 'field'},
			h('legend', null, 'Allowed methods'),
			div('row check-row', boxes),
			h('div', {class: 'field-error', 'aria-live': 'assertive'})
		),
		div(
			'field-row',
			field('Allowed request headers', headers.input, 'One per line.'),
			field('Exposed response headers', exposed.input, 'Multipart uploads need ETag.'),
			field('Preflight cache in seconds', maxAge, 'Optional.'),
			field('Name', id, 'Optional.')
		)
	]
	return {fields, write}
}

/** @param {Element} rule */
function describe(rule) {
	/** @type {(label: string, name: string) => Child} */
	const line = (label, name) => {
		const values = valuesOf(rule, name)
		return values.length > 0 && [muted('span', `${label}: `), userText(values.join(', '))]
	}
	return [
		line('Origins', 'AllowedOrigin'),
		line('Methods', 'AllowedMethod'),
		line('Request headers', 'AllowedHeader'),
		line('Exposed headers', 'ExposeHeader'),
		line('Preflight cache in seconds', 'MaxAgeSeconds')
	]
}

/** @type {RuleKind} */
export const corsRules = {
	heading: {
		title: 'CORS rules',
		subtitle: 'The first rule that matches applies. Rules grant no access.'
	},
	empty: ['globe', 'No CORS rules', 'Web pages on other origins cannot call this bucket.'],
	resource: 'cors',
	root: 'CORSConfiguration',
	rule: 'CORSRule',
	known: ['ID', 'AllowedMethod', 'MaxAgeSeconds', ...Object.keys(SYNTAX)],
	describe,
	editor
}
