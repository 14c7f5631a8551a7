// The retention and the legal hold of one version of an object.

import {
	ApiError,
	badge,
	button,
	card,
	childText,
	confirmAction,
	div,
	facts,
	h,
	hasCode,
	load,
	muted,
	p,
	s3,
	s3Xml,
	toast,
	userText,
	xml
} from '../../lib/index.js'
import {describeRetention, editRetention, retentionOf} from './retention.js'

/**
 * @param {Address} address
 * @param {'retention' | 'legal-hold'} resource
 * @param {AbortSignal} signal
 * @returns {Promise<Element | undefined>} Undefined if the version has never had one.
 */
async function readLock({bucket, key, version}, resource, signal) {
	try {
		return await s3Xml({bucket, key, query: {[resource]: '', versionId: version}, signal})
	} catch (error) {
		if (hasCode(error, 'NoSuchObjectLockConfiguration')) return undefined
		throw error
	}
}

/** @type {(error: unknown) => boolean} The refusal has no code of its own. */
const lacksObjectLock = error =>
	error instanceof ApiError &&
	error.code === 'InvalidRequest' &&
	/object ?lock/i.test(error.message)

/** @type {(address: Address, isOn: boolean) => Promise<boolean>} */
function confirmHold({bucket, key, version}, isOn) {
	const action = async () => {
		const body = String(xml('LegalHold', xml('Status', isOn ? 'ON' : 'OFF')))
		await s3({method: 'PUT', bucket, key, query: {'legal-hold': '', versionId: version}, body})
		toast(`The legal hold is ${isOn ? 'on' : 'off'}.`)
	}
	const consequence = isOn
		? ' cannot be deleted until the legal hold is turned off.'
		: ' can then be deleted, also by a lifecycle rule, unless a retention protects it.'
	const submit = `Turn ${isOn ? 'on' : 'off'}`
	const text = p('This version of ', userText(key), consequence)
	return confirmAction({title: `${submit} the legal hold?`, text, submit, danger: !isOn, action})
}

/**
 * @param {Address} shown
 * @param {Headers} head
 * @param {Record<string, boolean>} may
 * @param {AbortSignal} signal
 * @returns {HTMLElement | null} It stays hidden in a bucket without object lock.
 */
export function lockCard(shown, head, may, signal) {
	// A change must reach the version on this page, even if a newer one has been written since.
	const version = head.get('x-amz-version-id')
	if (!version || !(may.readRetention || may.readHold)) return null
	const address = {...shown, version}
	const content = h('div')
	const element = card({title: 'Object lock'}, content)
	element.hidden = true

	/** @type {(state: Child, label: string | false, name: string, change: Task) => HTMLElement} */
	const row = (state, label, name, change) => {
		const onclick = () => change().then(reload)
		return div('row lock-state', state, label && button(label, {small: true, name, onclick}))
	}
	const retentionRow = async () => {
		const read = async () => retentionOf(await readLock(address, 'retention', signal))
		const retention = await read()
		const edit = () => editRetention(address, retention, read)
		return row(describeRetention(retention), may.editRetention && 'Edit', 'Edit retention', edit)
	}
	const holdRow = async () => {
		const isOn = childText(await readLock(address, 'legal-hold', signal), 'Status') === 'ON'
		const label = isOn ? 'Turn off' : 'Turn on'
		const change = () => confirmHold(address, !isOn)
		const state = isOn ? badge('On', 'info') : h('span', null, 'Off')
		return row(state, may.editHold && label, `${label} legal hold`, change)
	}
	/** @param {unknown} error */
	const unlessDenied = error => {
		if (!hasCode(error, 'AccessDenied')) throw error
		return muted('span', 'Not visible to this key')
	}
	/** @type {Reload} */
	const reload = load(content, signal, async () => {
		let hasLock = true
		try {
			const rows = [retentionRow(), holdRow()].map(read => read.catch(unlessDenied))
			const [retention, hold] = await Promise.all(rows)
			return facts([
				['Retention', retention],
				['Legal hold', hold]
			])
		} catch (error) {
			hasLock = !lacksObjectLock(error)
			if (hasLock) throw error
			return null
		} finally {
			element.hidden = !hasLock
		}
	})
	return element
}
