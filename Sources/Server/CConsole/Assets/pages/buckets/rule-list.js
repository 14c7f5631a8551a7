// Edits a configuration that is a list of rules. A change replaces one rule in the stored document
// and sends the rest back as it came, so nothing that the console does not know is lost.

import {
	badge,
	button,
	children,
	childText,
	codeInput,
	confirmAction,
	div,
	emptyState,
	field,
	formDialog,
	h,
	InputError,
	notice,
	pagedTable,
	parseXml,
	rowAction,
	s3,
	strong,
	table,
	toast,
	userText,
	xml,
	Xml
} from '../../lib/index.js'
import {isSame, markup, withContent} from './markup.js'
import {changedElsewhere, readSetting, settingCard} from './settings-api.js'

const UNFILTERED_RULES_MAX = 10

/**
 * @param {Scope} scope
 * @param {RuleKind} kind
 * @param {Element | undefined} old Undefined adds a rule.
 * @param {Xml | undefined} replacement Undefined deletes `old`.
 */
async function changeRule(scope, kind, old, replacement) {
	const current = await readSetting(scope, kind.resource)
	const parts = [...(current?.children ?? [])].map(child => markup(child))
	const index = old ? parts.indexOf(markup(old)) : parts.length
	if (index < 0) throw changedElsewhere()
	parts.splice(index, 1, ...(replacement ? [String(replacement)] : []))
	const request = {bucket: scope.bucket, query: {[kind.resource]: ''}}
	const content = parts.join('')
	const body = String(current ? withContent(current, content) : xml(kind.root, new Xml(content)))
	await s3(parts.length > 0 ? {...request, method: 'PUT', body} : {...request, method: 'DELETE'})
}

/** @type {(kind: RuleKind, rule: Element) => RuleEditor} */
function xmlEditor(kind, rule) {
	const input = codeInput(markup(rule, ''), 16)
	const write = () => {
		let root
		try {
			root = parseXml(input.value)
		} catch {
			throw new InputError(input, 'This is not well-formed XML. Check that each tag is closed.')
		}
		if (root.tagName !== kind.rule) throw new InputError(input, `Enter one ${kind.rule} element.`)
		return new Xml(markup(root))
	}
	const text = 'This rule has parts that the form would lose, so it is shown as XML.'
	return {fields: [notice('info', null, text), field('Rule XML', input)], write, errorAt: input}
}

/**
 * @type {(kind: RuleKind, rule: Element | undefined, rules: Element[]) => RuleEditor}
 * @returns The kind's form, unless it cannot reproduce the rule.
 */
function editorFor(kind, rule, rules) {
	const otherIds = rules.filter(other => other !== rule).map(other => childText(other, 'ID') ?? '')
	const editor = kind.editor(rule, otherIds)
	try {
		if (!rule || isSame(rule, editor.write())) return editor
	} catch (error) {
		if (!rule || !(error instanceof InputError)) throw error
	}
	return xmlEditor(kind, rule)
}

/** @type {(kind: RuleKind, rule: Element, name: string) => HTMLElement} */
function summary(kind, rule, name) {
	const names = new Set([...rule.querySelectorAll('*')].map(element => element.tagName))
	const unknown = [...names].filter(each => !kind.known.includes(each))
	const isDisabled = childText(rule, 'Status') === 'Disabled'
	return div(
		'lines',
		div('row', strong(userText(name)), isDisabled && badge('Disabled')),
		kind.describe(rule).map(line => line && h('div', null, line)),
		unknown.length > 0 && div('muted', `Also has: ${unknown.join(', ')}`)
	)
}

/** @type {(scope: Scope, kind: RuleKind, isEditable: boolean) => Child} */
export function ruleList(scope, kind, isEditable) {
	const view = {filter: '', page: 0}
	return settingCard(scope.signal, true, kind.heading, async reload => {
		const rules = children(await readSetting(scope, kind.resource), kind.rule)
		/** @type {(rule: Element) => string} */
		const nameOf = rule => childText(rule, 'ID') || `Rule ${rules.indexOf(rule) + 1}`
		/** @param {Element} [rule] */
		const edit = async rule => {
			const {fields, write, errorAt} = editorFor(kind, rule, rules)
			const onsubmit = () => changeRule(scope, kind, rule, write())
			const title = rule ? 'Edit rule' : 'Add rule'
			if (!(await formDialog({title, submit: 'Save rule', wide: true, onsubmit, errorAt}, fields)))
				return
			toast('Saved the rule.')
			await reload()
		}
		/** @param {Element} rule */
		const remove = async rule => {
			const action = () => changeRule(scope, kind, rule, undefined)
			const text = summary(kind, rule, nameOf(rule))
			if (await confirmAction({title: 'Delete this rule?', text, submit: 'Delete rule', action}))
				await reload()
		}
		/** @type {(label: string, icon: string, rule: Element, act: typeof remove) => HTMLElement} */
		const action = (label, icon, rule, act) => rowAction(label, icon, nameOf(rule), () => act(rule))
		const add =
			isEditable && button('Add rule', {kind: 'primary', icon: 'plus', onclick: () => edit()})
		if (rules.length === 0) return emptyState(...kind.empty, add)
		/** @type {Column<Element>[]} */
		const columns = [
			['Rule', rule => summary(kind, rule, nameOf(rule))],
			['', rule => [action('Edit', 'edit', rule, edit), action('Delete', 'trash', rule, remove)]]
		]
		if (!isEditable) columns.pop()
		const list = {caption: 'Rules', columns, rows: rules}
		const isLong = rules.length > UNFILTERED_RULES_MAX
		return [
			isLong ? pagedTable({...list, view, text: rule => rule.textContent ?? ''}) : table(list),
			add
		]
	}).element
}
