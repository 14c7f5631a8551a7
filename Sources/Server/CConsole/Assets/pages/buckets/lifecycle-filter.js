// The conditions by which a lifecycle rule selects objects.

import {
	button,
	bytes,
	children,
	childText,
	code,
	div,
	field,
	h,
	iconButton,
	InputError,
	sizeInput,
	textInput,
	userText,
	xml
} from '../../lib/index.js'

const TAGS_MAX = 10

/** @param {Element | undefined} rule */
function readFilter(rule) {
	const [filter] = children(rule, 'Filter')
	const [and] = children(filter, 'And')
	const conditions = and ?? filter ?? rule
	/** @param {string} name */
	const size = name => {
		const text = childText(conditions, name)
		return text === undefined ? undefined : Number(text)
	}
	return {
		isLegacy: rule !== undefined && !filter,
		hasAnd: and !== undefined,
		prefix: childText(conditions, 'Prefix'),
		tags: children(conditions, 'Tag').map(tag => [
			childText(tag, 'Key') ?? '',
			childText(tag, 'Value') ?? ''
		]),
		above: size('ObjectSizeGreaterThan'),
		below: size('ObjectSizeLessThan')
	}
}

/** @type {(rule: Element) => Child} */
export function describeFilter(rule) {
	const {prefix, tags, above, below} = readFilter(rule)
	const conditions = [
		prefix && ['with the prefix ', code(userText(prefix))],
		...tags.map(tag => ['tagged ', code(userText(tag.join('=')))]),
		above !== undefined && `larger than ${bytes(above)}`,
		below !== undefined && `smaller than ${bytes(below)}`
	].filter(Boolean)
	if (conditions.length === 0) return 'All objects in the bucket'
	return ['Objects ', conditions.map((condition, i) => [i > 0 && ', ', condition])]
}

/** @param {string[][]} stored */
function tagsEditor(stored) {
	/** @type {Set<HTMLInputElement[]>} */
	const pairs = new Set()
	const rows = div('stack')
	const update = () => {
		add.disabled = pairs.size >= TAGS_MAX
		rows.hidden = pairs.size === 0
		rows.dispatchEvent(new Event('input', {bubbles: true}))
	}
	/** @param {string[]} tag */
	const append = tag => {
		const pair = tag.map(value => textInput({value}))
		const onclick = () => {
			pairs.delete(pair)
			row.remove()
			update()
			add.focus()
		}
		const row = div(
			'tag-row',
			field('Tag key', pair[0]),
			field('Tag value', pair[1]),
			iconButton('Remove tag', 'close', {onclick})
		)
		pairs.add(pair)
		rows.append(row)
		update()
		return pair[0]
	}
	const add = button('Add tag', {
		icon: 'plus',
		small: true,
		onclick: () => append(['', '']).focus()
	})
	stored.forEach(append)
	update()
	const write = () =>
		[...pairs].map(([key, value], i, all) => {
			if (!key.value) throw new InputError(key, 'Enter a key, or remove the tag.')
			if (all.slice(0, i).some(([other]) => other.value === key.value)) {
				throw new InputError(key, 'The rule already has a tag with this key.')
			}
			return xml('Tag', xml('Key', key.value), xml('Value', value.value))
		})
	return {fields: [rows, h('div', null, add)], write}
}

/** @param {Element | undefined} rule */
export function filterEditor(rule) {
	const stored = readFilter(rule)
	const prefix = textInput({value: stored.prefix, placeholder: 'logs/'})
	const above = sizeInput('Larger than', stored.above)
	const below = sizeInput('Smaller than', stored.below)
	const tags = tagsEditor(stored.tags)
	/** @returns {import('../../lib/xml.js').Xml[]} The conditions on tags and size. */
	const narrowing = () => {
		const [least, most] = [above.read(), below.read()]
		if (most !== undefined && most <= (least ?? 0)) {
			throw new InputError(
				below.input,
				`Enter more than ${bytes(least ?? 0)}, or no object matches.`
			)
		}
		const sizes = Object.entries({ObjectSizeGreaterThan: least, ObjectSizeLessThan: most})
		return [
			...tags.write(),
			...sizes.flatMap(([name, size]) => (size === undefined ? [] : xml(name, size)))
		]
	}
	/** @param {boolean} needsFilter The older form, a bare Prefix, does not allow every action. */
	const write = needsFilter => {
		const others = narrowing()
		const start = prefix.value || stored.prefix !== undefined ? [xml('Prefix', prefix.value)] : []
		if (stored.isLegacy && others.length === 0 && !needsFilter) return start
		const all = [...start, ...others]
		const needsAnd = others.length + (prefix.value ? 1 : 0) > 1 || (stored.hasAnd && all.length > 0)
		return xml('Filter', needsAnd ? xml('And', all) : all)
	}
	const fields = [
		div(
			'field-row',
			field('Prefix', prefix),
			field('Larger than', above.control),
			field('Smaller than', below.control)
		),
		tags.fields
	]
	return {fields, write, isNarrowed: () => narrowing().length > 0}
}
