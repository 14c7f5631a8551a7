// Sets, extends, shortens or removes the retention of a version.

import {
	childText,
	confirmAction,
	field,
	formDialog,
	h,
	InputError,
	muted,
	p,
	s3,
	select,
	serverNow,
	shownFor,
	toast,
	userText,
	xml
} from '../../lib/index.js'
import {changedElsewhere} from '../buckets/settings-api.js'
import {preciseTime, rfc3339, timeInput} from '../undo/times.js'

/** @typedef {{mode: string, until: number} | undefined} Retention */

const DAY = 86_400_000
const MODES = {
	none: 'None',
	GOVERNANCE: 'Governance: can be lifted',
	COMPLIANCE: 'Compliance: cannot be lifted'
}

/** @type {(root: Element | undefined) => Retention} */
export function retentionOf(root) {
	const mode = childText(root, 'Mode')
	return mode ? {mode, until: Date.parse(childText(root, 'RetainUntilDate') ?? '')} : undefined
}

/** @type {(retention: Retention) => HTMLElement} */
export function describeRetention(retention) {
	if (!retention) return h('span', null, 'None')
	const mode = retention.mode === 'COMPLIANCE' ? 'Compliance' : 'Governance'
	const relation = retention.until > serverNow() ? 'until' : 'ended on'
	return h('span', null, `${mode}, ${relation} ${preciseTime(retention.until)}`)
}

/**
 * @param {string} key
 * @param {Retention} wanted
 * @param {boolean} isBypass
 * @returns {Omit<Confirmation, 'action'> | undefined} For a change that is final or lifts protection.
 */
function question(key, wanted, isBypass) {
	const bypass = isBypass && p('This needs the permission s3:BypassGovernanceRetention.')
	const subject = ['This version of ', userText(key)]
	if (wanted?.mode === 'COMPLIANCE') {
		const text = p(
			subject,
			` will be kept until ${preciseTime(wanted.until)}. This cannot be undone: not even the root `,
			'key can shorten the retention, or delete the version or its bucket, before then.'
		)
		const submit = 'Lock until then'
		return {title: 'Lock in compliance mode?', text: [text, bypass], submit, typed: 'compliance'}
	}
	if (!isBypass) return undefined
	const when = wanted ? `from ${preciseTime(wanted.until)}` : 'at once'
	const text = p(subject, ` can be deleted ${when}, unless it has a legal hold.`)
	const submit = wanted ? 'Shorten retention' : 'Remove retention'
	return {title: `${submit}?`, text: [text, bypass], submit}
}

/**
 * @param {Address} address With a version.
 * @param {Retention} stored
 * @param {() => Promise<Retention>} reread
 * @returns {Promise<boolean>}
 */
export function editRetention({bucket, key, version}, stored, reread) {
	const active = stored && stored.until > serverNow() ? stored : undefined
	const isFinal = active?.mode === 'COMPLIANCE'
	const mode = select(
		isFinal ? {COMPLIANCE: MODES.COMPLIANCE} : MODES,
		active?.mode ?? 'GOVERNANCE'
	)
	const date = timeInput(active?.until ?? serverNow() + DAY)
	const initial = date.value
	/** @returns {Retention} */
	const read = () => {
		if (mode.value === 'none') return undefined
		// The input has no milliseconds, so reading back an untouched date would shorten it.
		const until = active && date.value === initial ? active.until : new Date(date.value).getTime()
		if (until <= serverNow()) throw new InputError(date, 'Choose a time in the future.')
		if (isFinal && until < active.until)
			throw new InputError(date, 'A compliance retention can only be extended.')
		return {mode: mode.value, until}
	}
	const onsubmit = () => {
		const wanted = read()
		if (JSON.stringify(wanted) === JSON.stringify(active)) return true
		const isBypass = !!active && (wanted?.mode !== active.mode || wanted.until < active.until)
		const action = async () => {
			if (JSON.stringify(await reread()) !== JSON.stringify(stored)) throw changedElsewhere()
			const terms = wanted && [
				xml('Mode', wanted.mode),
				xml('RetainUntilDate', rfc3339(wanted.until))
			]
			/** @type {Strings} */
			const headers = isBypass ? {'x-amz-bypass-governance-retention': 'true'} : {}
			const query = {retention: '', versionId: version}
			await s3({method: 'PUT', bucket, key, query, headers, body: String(xml('Retention', terms))})
			toast(wanted ? 'Saved the retention.' : 'Removed the retention.')
		}
		const confirmation = question(key, wanted, isBypass)
		return confirmation ? confirmAction({...confirmation, action}) : action()
	}
	const zone = `In your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`
	return formDialog(
		{title: 'Edit retention', submit: 'Save', onsubmit},
		muted(
			'p',
			'A retention keeps this version from being deleted. Other versions are not affected.'
		),
		field('Mode', mode),
		shownFor(mode, ['GOVERNANCE', 'COMPLIANCE'], field('Keep until', date, zone))
	)
}
