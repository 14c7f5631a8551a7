// Reads and writes S3's XML documents.

// DOMParser is a Trusted Types sink. Its XML documents are inert, and only their text is read.
const policy = Reflect.get(window, 'trustedTypes')?.createPolicy('xml', {
	createHTML: (/** @type {string} */ text) => text
})

// S3 writes control characters as references, which XML 1.0 forbids. They pass through the parser
// as the noncharacters U+FDD0 to U+FDEF.
const STAND_IN = 0xfdd0
/** @type {WeakSet<Document>} */
const withStandIns = new WeakSet()

/** @type {(text: string) => Element} The root element. */
export function parseXml(text) {
	const legal = text.replace(/&#(x[0-9a-f]+|\d+);/gi, (reference, digits) => {
		const code = Number(`0${digits}`)
		return code < 0x20 ? String.fromCharCode(STAND_IN + code) : reference
	})
	const parsed = new DOMParser().parseFromString(policy?.createHTML(legal) ?? legal, 'text/xml')
	if (parsed.querySelector('parsererror')) throw new Error('The response is not well-formed XML.')
	if (legal !== text) withStandIns.add(parsed)
	return parsed.documentElement
}

/**
 * @type {(element: Element | undefined, name: string) => Element[]}
 * @returns The direct children with that name.
 */
export function children(element, name) {
	return [...(element?.children ?? [])].filter(child => child.localName === name)
}

/**
 * @type {(element: Element | undefined, name: string) => string | undefined}
 * @returns The text of the first direct child with that name.
 */
export function childText(element, name) {
	const [child] = children(element, name)
	return child && textOf(child)
}

/**
 * @param {Node} node Of a document from `parseXml`.
 * @returns {string}
 */
export function textOf(node) {
	const text = node.textContent ?? ''
	if (!node.ownerDocument || !withStandIns.has(node.ownerDocument)) return text
	return text.replace(/[\ufdd0-\ufdef]/g, c => String.fromCharCode(c.charCodeAt(0) - STAND_IN))
}

/** Markup that is escaped already. */
export class Xml {
	/** @param {string} markup */
	constructor(markup) {
		this.markup = markup
	}

	toString() {
		return this.markup
	}
}

/** @type {(content: XmlContent) => string} */
function serialize(content) {
	if (Array.isArray(content)) return content.map(serialize).join('')
	if (content instanceof Xml) return content.markup
	if (content === null || content === undefined || content === false) return ''
	return String(content).replace(/[&<>\p{Cc}]/gu, character => `&#${character.charCodeAt(0)};`)
}

/**
 * An element. Strings are escaped; null and false are skipped. `String(…)` gives the document.
 * @type {(name: string, ...content: XmlContent[]) => Xml}
 */
export function xml(name, ...content) {
	return new Xml(`<${name}>${serialize(content)}</${name}>`)
}
