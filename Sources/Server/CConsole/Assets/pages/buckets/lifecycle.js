// The form and the summary of a lifecycle rule.

import {
	children,
	childText,
	div,
	field,
	h,
	InputError,
	muted,
	notice,
	numberInput,
	numberOf,
	parseXml,
	plural,
	replace,
	select,
	shownFor,
	textInput,
	xml
} from '../../lib/index.js'
import {describeFilter, filterEditor} from './lifecycle-filter.js'

const EXPIRATIONS = {
	none: 'Keep',
	Days: 'Expire after a number of days',
	Date: 'Expire from a date on',
	ExpiredObjectDeleteMarker: 'Keep; remove lone delete markers'
}
const NEEDS_PREFIX_ONLY = 'This action cannot be combined with a tag or size. Give it its own rule.'

/** @param {Element | undefined} rule */
function readActions(rule) {
	const [expiration] = children(rule, 'Expiration')
	const [noncurrent] = children(rule, 'NoncurrentVersionExpiration')
	return {
		kind: expiration?.firstElementChild?.tagName ?? 'none',
		days: childText(expiration, 'Days'),
		date: childText(expiration, 'Date')?.slice(0, 10),
		removesMarkers: childText(expiration, 'ExpiredObjectDeleteMarker') === 'true',
		oldDays: childText(noncurrent, 'NoncurrentDays'),
		kept: childText(noncurrent, 'NewerNoncurrentVersions'),
		abortDays: childText(children(rule, 'AbortIncompleteMultipartUpload')[0], 'DaysAfterInitiation')
	}
}

/** @type {(rule: Element) => Child[]} */
function describe(rule) {
	const {days, date, removesMarkers, oldDays, kept, abortDays} = readActions(rule)
	const after = (/** @type {string | undefined} */ text) =>
		text ? ` after ${plural(Number(text), 'day')}` : ''
	return [
		muted('span', describeFilter(rule)),
		days && `Expire current versions${after(days)}`,
		date && `Expire current versions from ${date} on, new ones too`,
		removesMarkers && 'Remove delete markers that have no versions left',
		(oldDays || kept) &&
			`Delete old versions${after(oldDays)}${kept ? `, keeping the newest ${kept}` : ''}`,
		abortDays && `Abort unfinished uploads${after(abortDays)}`
	]
}

/** @type {(title: string, ...content: Child[]) => HTMLElement} */
const section = (title, ...content) =>
	h('fieldset', {class: 'form-section'}, h('legend', null, title), content)

/** @type {(...fields: Child[]) => HTMLElement} */
const row = (...fields) => div('field-row', fields)

/** @param {Element | undefined} rule */
function actionsEditor(rule) {
	const stored = readActions(rule)
	const kind = select(EXPIRATIONS, stored.kind in EXPIRATIONS ? stored.kind : 'none')
	const days = numberInput(stored.days, 1)
	const date = h('input', {type: 'date', max: '9999-12-31', value: stored.date})
	const oldDays = numberInput(stored.oldDays, 1)
	const kept = numberInput(stored.kept, 1, 100)
	const abortDays = numberInput(stored.abortDays, 1)
	/** @type {(name: string, input: HTMLInputElement) => XmlContent} */
	const optional = (name, input) => input.value && xml(name, numberOf(input))
	/** @param {boolean} isNarrowed */
	const expiration = isNarrowed => {
		if (kind.value === 'ExpiredObjectDeleteMarker') {
			if (isNarrowed) throw new InputError(kind, NEEDS_PREFIX_ONLY)
			return xml(kind.value, 'true')
		}
		const input = kind.value === 'Days' ? days : date
		if (!input.value) throw new InputError(input, 'Enter when the objects expire.')
		return xml(kind.value, input === days ? numberOf(days) : `${date.value}T00:00:00.000Z`)
	}
	/** @param {boolean} isNarrowed */
	const write = isNarrowed => {
		if (abortDays.value && isNarrowed) throw new InputError(abortDays, NEEDS_PREFIX_ONLY)
		const old = [optional('NoncurrentDays', oldDays), optional('NewerNoncurrentVersions', kept)]
		const actions = [
			kind.value !== 'none' && xml('Expiration', expiration(isNarrowed)),
			old.some(Boolean) && xml('NoncurrentVersionExpiration', old),
			abortDays.value &&
				xml('AbortIncompleteMultipartUpload', optional('DaysAfterInitiation', abortDays))
		]
		if (!actions.some(Boolean)) throw new InputError(kind, 'Give the rule at least one action.')
		return actions
	}
	const fields = [
		row(
			field('Current versions', kind),
			shownFor(kind, ['Days'], field('Days after writing', days)),
			shownFor(kind, ['Date'], field('Date (UTC)', date))
		),
		row(
			field('Delete old versions after (days)', oldDays),
			field('Old versions to keep', kept),
			field('Abort uploads after (days)', abortDays)
		)
	]
	return {fields, write, needsFilter: () => kept.value !== ''}
}

/** @type {RuleKind['editor']} */
function editor(rule, otherIds) {
	const id = textInput({value: childText(rule, 'ID'), maxlength: 255})
	const status = select({Enabled: 'Enabled', Disabled: 'Disabled'}, childText(rule, 'Status'))
	const filter = filterEditor(rule)
	const actions = actionsEditor(rule)
	const write = () => {
		if (!id.value.trim()) throw new InputError(id, 'Enter a name.')
		if (otherIds.includes(id.value)) throw new InputError(id, 'Another rule has this name.')
		return xml(
			'Rule',
			xml('ID', id.value),
			filter.write(actions.needsFilter()),
			xml('Status', status.value),
			actions.write(filter.isNarrowed())
		)
	}
	const preview = h('div')
	const showPreview = () => {
		try {
			const lines = describe(parseXml(String(write()))).map(line => line && h('div', null, line))
			const isOn = status.value === 'Enabled'
			const title = isOn ? 'This applies to existing objects as soon as you save' : 'Once enabled'
			replace(preview, notice(isOn ? 'warn' : 'neutral', title, lines))
		} catch (error) {
			// The form reports an incomplete rule when it is submitted.
			if (!(error instanceof InputError)) throw error
			replace(preview)
		}
		preview.hidden = !preview.hasChildNodes()
	}
	showPreview()
	const fields = h(
		'div',
		{class: 'form', oninput: showPreview},
		row(field('Name', id), field('Status', status)),
		section('Objects (leave empty for all)', filter.fields),
		section('Actions', actions.fields),
		preview
	)
	return {fields, write}
}

/** @type {RuleKind} */
export const lifecycleRules = {
	heading: {title: 'Lifecycle rules', subtitle: 'They run daily, and within seconds of a change.'},
	empty: [
		'clock',
		'No lifecycle rules',
		'A rule deletes objects, old versions or unfinished uploads as they age.'
	],
	resource: 'lifecycle',
	root: 'LifecycleConfiguration',
	rule: 'Rule',
	known: `ID Status Filter And Prefix Tag Key Value ObjectSizeGreaterThan ObjectSizeLessThan
    Expiration Days Date ExpiredObjectDeleteMarker NoncurrentVersionExpiration NoncurrentDays
    NewerNoncurrentVersions AbortIncompleteMultipartUpload DaysAfterInitiation`.split(/\s+/),
	describe,
	editor
}
