// Versioning and object lock.

import {
	badge,
	button,
	children,
	childText,
	confirmAction,
	div,
	field,
	form,
	h,
	hasCode,
	notice,
	numberInput,
	numberOf,
	s3,
	select,
	shownFor,
	toast,
	xml
} from '../../lib/index.js'
import {isSame, markup, withContent} from './markup.js'
import {changedElsewhere, readSetting, settingCard} from './settings-api.js'

/** @type {Strings} */
const VERSIONING = {
	Off: 'An overwrite or a delete can be undone only within the undo window, if undo is on.',
	Enabled: 'Old versions use space until you or a lifecycle rule delete them.',
	Suspended: 'Existing versions are kept, but new writes replace each other.'
}
const MODES = {
	none: 'None',
	GOVERNANCE: 'Governance: the owner can lift it',
	COMPLIANCE: 'Compliance: no key can lift it'
}
const LOCK_ENABLED = xml('ObjectLockEnabled', 'Enabled')

/**
 * @param {string} bucket
 * @param {'Enabled' | 'Suspended'} status
 */
export function setVersioning(bucket, status) {
	const body = String(xml('VersioningConfiguration', xml('Status', status)))
	return s3({method: 'PUT', bucket, query: {versioning: ''}, body})
}

/** @type {(state: Child, text: string, action?: Child) => HTMLElement} */
const stateRow = (state, text, action) =>
	div('row setting-state', state, h('span', null, text), action)

/**
 * @param {Scope} scope
 * @param {Task} reload
 */
async function versioningState(scope, reload) {
	const status = childText(await readSetting(scope, 'versioning'), 'Status') ?? 'Off'
	const isOn = status === 'Enabled'
	const label = isOn ? 'Suspend versioning' : 'Enable versioning'
	const onclick = async () => {
		const isChanged = await confirmAction({
			title: `${label}?`,
			text: isOn
				? VERSIONING.Suspended
				: `${VERSIONING.Enabled} Versioning can be suspended later, but not turned off.`,
			submit: label,
			danger: isOn,
			action: () => setVersioning(scope.bucket, isOn ? 'Suspended' : 'Enabled')
		})
		if (isChanged) await reload()
	}
	// Object lock forbids suspending. If the key may not know of it, the gateway's refusal says so.
	const lock = await readSetting(scope, 'object-lock').catch(error => {
		if (!hasCode(error, 'AccessDenied')) throw error
	})
	const state = badge(status, isOn ? 'ok' : 'neutral')
	if (lock) return stateRow(state, 'Object lock keeps versioning enabled.')
	return stateRow(
		state,
		VERSIONING[status],
		scope.may.PutBucketVersioning && button(label, {onclick})
	)
}

/**
 * @param {Scope} scope
 * @param {Element} stored
 * @param {Task} reload
 */
function retentionForm(scope, stored, reload) {
	const {bucket} = scope
	const [retention] = children(children(stored, 'Rule')[0], 'DefaultRetention')
	const years = childText(retention, 'Years')
	const mode = select(MODES, childText(retention, 'Mode') ?? 'none')
	const unit = select({Days: 'days', Years: 'years'}, years ? 'Years' : 'Days')
	const period = numberInput(years ?? childText(retention, 'Days'), 1)
	period.required = true
	unit.setAttribute('aria-label', 'Unit')
	const write = () => {
		const rule = xml('DefaultRetention', xml('Mode', mode.value), xml(unit.value, numberOf(period)))
		return withContent(stored, `${LOCK_ENABLED}${mode.value === 'none' ? '' : xml('Rule', rule)}`)
	}
	if (!isSame(stored, write())) {
		const text = 'It has parts that this form would lose. Change it with an S3 client.'
		return [
			notice('warn', 'This configuration cannot be edited here', text),
			h('pre', null, markup(stored, ''))
		]
	}
	const save = async () => {
		const current = await readSetting(scope, 'object-lock')
		if (!current || markup(current) !== markup(stored)) throw changedElsewhere()
		await s3({method: 'PUT', bucket, query: {'object-lock': ''}, body: String(write())})
		toast('Saved the default retention.')
		await reload()
	}
	const limit = () => {
		period.max = unit.value === 'Years' ? '100' : '36500'
	}
	unit.addEventListener('change', limit)
	limit()
	const onsubmit = () => {
		if (mode.value !== 'COMPLIANCE') return save()
		const span = `${period.value} ${unit.value.toLowerCase()}`
		return confirmAction({
			title: 'Use compliance mode?',
			text: `Every new version will be kept for ${span}. Not even the root key can delete it, or this bucket, before then.`,
			submit: 'Use compliance mode',
			typed: bucket,
			action: save
		})
	}
	const periodField = field('Period', div('input-group', period, unit))
	return form(
		{
			submit: 'Save retention',
			onsubmit,
			errorAt: period,
			readOnly: !scope.may.PutBucketObjectLockConfiguration
		},
		stateRow(badge('Enabled', 'ok'), 'A default retention applies to new versions only.'),
		div(
			'field-row',
			field('Default retention', mode),
			shownFor(mode, ['GOVERNANCE', 'COMPLIANCE'], periodField)
		)
	)
}

/**
 * @param {Scope} scope
 * @param {Task} reload
 */
async function lockState(scope, reload) {
	const {bucket} = scope
	const stored = await readSetting(scope, 'object-lock')
	if (stored) return retentionForm(scope, stored, reload)
	const action = async () => {
		// This request would remove a default retention that has been set meanwhile.
		if (await readSetting(scope, 'object-lock')) throw changedElsewhere()
		const body = String(xml('ObjectLockConfiguration', LOCK_ENABLED))
		await s3({method: 'PUT', bucket, query: {'object-lock': ''}, body})
	}
	const onclick = async () => {
		const text = 'Object lock cannot be turned off, and versioning can no longer be suspended.'
		const submit = 'Enable object lock'
		if (await confirmAction({title: `${submit}?`, text, submit, typed: bucket, action}))
			await reload()
	}
	return stateRow(
		badge('Off'),
		'It needs versioning to be enabled.',
		scope.may.PutBucketObjectLockConfiguration && button('Enable object lock', {onclick})
	)
}

/** @type {(scope: Scope) => Child} */
export function protectionCards(scope) {
	const versioning = settingCard(
		scope.signal,
		scope.may.GetBucketVersioning,
		{
			title: 'Versioning',
			subtitle: 'Keeps the previous version when an object is overwritten or deleted.'
		},
		reload => versioningState(scope, reload)
	)
	const lock = settingCard(
		scope.signal,
		scope.may.GetBucketObjectLockConfiguration,
		{
			title: 'Object lock',
			subtitle: 'Protects versions from deletion until a date, or while a legal hold is on.'
		},
		reload => lockState(scope, () => Promise.all([reload(), versioning.reload()]))
	)
	return [versioning.element, lock.element]
}
