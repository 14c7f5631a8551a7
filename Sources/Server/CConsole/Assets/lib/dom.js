// Builds DOM nodes. Strings always become text nodes, never markup.

/** @typedef {Record<string, any> | null} Props */

const PROPERTIES = new Set(['value', 'checked', 'indeterminate', 'selected'])
// Controls, line separators, and characters that are invisible or reorder text.
const INVISIBLE = /[\p{Cc}\p{Bidi_Control}\u200b\u2028\u2029\u2060\ufeff]/gu
const FOCUSABLE = 'a[href], button, input, select, textarea, summary, [tabindex]'

/** @type {(children: ChildList) => (Node | string)[]} */
function flatten(children) {
	return children.flatMap(child => {
		if (Array.isArray(child)) return flatten(child)
		if (child === null || child === undefined || child === false) return []
		return [child instanceof Node ? child : String(child)]
	})
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Props | undefined} props
 * @param {ChildList} children
 * @returns {E}
 */
function fill(element, props, children) {
	// Children first: the value of a select needs its options.
	element.append(...flatten(children))
	for (const [name, value] of Object.entries(props ?? {})) {
		if (value === null || value === undefined) continue
		if (name.startsWith('on')) element.addEventListener(name.slice(2), value)
		else if (PROPERTIES.has(name)) Reflect.set(element, name, value)
		else if (name.startsWith('aria-') || name === 'spellcheck') element.setAttribute(name, value)
		else if (value !== false) element.setAttribute(name, value === true ? '' : value)
	}
	return element
}

/**
 * An HTML element. `on…` props are listeners; `value`, `checked`, `indeterminate` and `selected`
 * are properties; the rest are attributes, omitted when null or false.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Props} [props]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, props, ...children) {
	return fill(document.createElement(tag), props, children)
}

/** @type {(classes: string, ...children: Child[]) => HTMLDivElement} */
export const div = (classes, ...children) => h('div', {class: classes}, children)

/** @type {(classes: string, ...children: Child[]) => HTMLElement} */
export const span = (classes, ...children) => h('span', {class: classes}, children)

/** @type {(classes: string, name: string, ...children: Child[]) => HTMLElement} */
export const group = (classes, name, ...children) =>
	h('div', {class: classes, role: 'group', 'aria-label': name}, children)

/** @type {(tag: 'p' | 'code' | 'strong') => (...children: Child[]) => HTMLElement} */
const plain =
	tag =>
	(...children) =>
		h(tag, null, children)
export const p = plain('p')
export const code = plain('code')
export const strong = plain('strong')

/** @type {(tag: 'p' | 'span', ...children: Child[]) => HTMLElement} */
export const muted = (tag, ...children) => h(tag, {class: 'muted'}, children)

/**
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Props} [props]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, props, ...children) {
	return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), props, children)
}

/**
 * Replaces an element's children. Keyboard focus moves to the new control with the same name.
 * @param {Element} parent
 * @param {...Child} children
 */
export function replace(parent, ...children) {
	const focused = document.activeElement
	const isInside = focused !== null && focused !== parent && parent.contains(focused)
	const position = isInside ? namesakes(parent, focused).indexOf(focused) : -1
	parent.replaceChildren(...flatten(children))
	if (!focused || position < 0) return
	const successor = focused.isConnected ? focused : namesakes(parent, focused)[position]
	if (successor instanceof HTMLElement) successor.focus({preventScroll: true})
}

/**
 * @type {(parent: Element, control: Element) => Element[]}
 * @returns The controls in `parent` that have the tag and the name of `control`.
 */
function namesakes(parent, control) {
	/** @param {Element} element */
	const name = element => element.getAttribute('aria-label') ?? element.textContent
	return [...parent.querySelectorAll(FOCUSABLE)].filter(
		other => other.tagName === control.tagName && name(other) === name(control)
	)
}

/**
 * Spells out control and bidirectional characters, as in `⟨U+202E⟩`. For attributes and titles.
 * @type {(text: string) => string}
 */
export function visible(text) {
	return text.replace(INVISIBLE, character => {
		const code = character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
		return `⟨U+${code}⟩`
	})
}

/**
 * Text that a user chose, such as a key or a label. It cannot reorder the text around it.
 * @type {(text: string) => HTMLElement}
 */
export function userText(text) {
	return h('bdi', {class: 'user-text'}, visible(text))
}

let lastId = 0

/** @returns {string} An element id that is not in use. */
export function uniqueId() {
	lastId += 1
	return `id-${lastId}`
}

/**
 * @param {string} text A message in which commands are between backticks.
 * @returns {Child}
 */
export function withCommands(text) {
	return visible(text)
		.split(/`([^`]+)`/)
		.map((part, i) => (i % 2 === 1 ? code(part) : part))
}
