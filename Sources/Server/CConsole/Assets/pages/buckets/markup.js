// Writes parsed XML out again with every element and attribute, known to the console or not.

import {parseXml, textOf, xml, Xml} from '../../lib/index.js'

/** @type {(text: string) => string} */
const escaped = text => String(xml('_', text)).slice(3, -4)

/** @type {(element: Element, content: string) => Xml} The element's tags around other content. */
export function withContent(element, content) {
	const attributes = [...element.attributes].map(
		({name, value}) => ` ${name}="${escaped(value).replaceAll('"', '&quot;')}"`
	)
	return new Xml(`<${element.tagName}${attributes.join('')}>${content}</${element.tagName}>`)
}

/**
 * @param {Element} element
 * @param {string} [indent] If given, each element gets its own line.
 * @returns {string}
 */
export function markup(element, indent) {
	if (element.childElementCount === 0) return String(withContent(element, escaped(textOf(element))))
	const inner = indent === undefined ? undefined : `${indent}  `
	const parts = [...element.childNodes]
		.filter(node => node instanceof Element || (node instanceof Text && textOf(node).trim()))
		.map(node => (node instanceof Element ? markup(node, inner) : escaped(textOf(node))))
	const lines = `${parts.map(part => `\n${inner}${part}`).join('')}\n${indent}`
	return String(withContent(element, indent === undefined ? parts.join('') : lines))
}

/**
 * @param {Element} element
 * @returns {string} The same for documents that differ only in the order of unlike elements.
 */
function canonical(element) {
	if (element.childElementCount === 0) return markup(element)
	const sorted = [...element.children].sort((a, b) => a.tagName.localeCompare(b.tagName))
	const text = [...element.childNodes].filter(node => node instanceof Text).map(textOf)
	return String(
		withContent(element, escaped(text.join('').trim()) + sorted.map(canonical).join(''))
	)
}

/**
 * An editor is safe for a stored element only if, left untouched, it writes the same element.
 * @type {(stored: Element, written: Xml) => boolean}
 */
export function isSame(stored, written) {
	return canonical(stored) === canonical(parseXml(String(written)))
}
