// A bucket's usage and quota, from the admin API.

import {
	admin,
	bytes,
	can,
	card,
	count,
	dateTime,
	div,
	field,
	form,
	load,
	notice,
	numberInput,
	numberOf,
	plural,
	progress,
	sizeInput,
	stat,
	toast,
	userText
} from '../../lib/index.js'
import {changedElsewhere} from './settings-api.js'

export const BUILT_IN_USER = 'dstorage'

/** @type {(usage: Usage) => {bytes: number, objects: number}} What the quota counts. */
const charged = usage => ({
	bytes: usage.bytes + usage.noncurrentBytes + usage.uploadBytes,
	objects: usage.objects + usage.noncurrentVersions
})

/** @type {(used: number, limit: number | undefined) => number} */
const share = (used, limit) => (limit === 0 ? 1 : used / (limit ?? Infinity))

/**
 * @param {Usage} usage
 * @returns {number} The used part of the tighter limit: 1 or more when it is reached.
 */
export function quotaShare(usage) {
	const used = charged(usage)
	return Math.max(share(used.bytes, usage.quota.bytes), share(used.objects, usage.quota.objects))
}

/**
 * @param {Usage} usage
 * @param {'bytes' | 'objects'} kind
 */
function meter(usage, kind) {
	const [used, limit] = [charged(usage)[kind], usage.quota[kind]]
	if (limit === undefined) return 'No limit while this is empty.'
	const format = kind === 'bytes' ? bytes : count
	const part = share(used, limit)
	const tone = part >= 1 ? 'danger' : part >= 0.9 ? 'warn' : 'info'
	const bar = progress({label: `Used ${kind}`, value: part, max: 1, tone})
	return div('meter', bar, `${format(used)} of ${format(limit)} used`)
}

/**
 * @param {Usage} usage
 * @param {Reload} reload
 */
function quotaCard(usage, reload) {
	const size = sizeInput('Size limit', usage.quota.bytes)
	const objects = numberInput(usage.quota.objects, 0, Number.MAX_SAFE_INTEGER)
	const path = `/buckets/${encodeURIComponent(usage.name)}`
	const onsubmit = async () => {
		// The request replaces all limits, also those that a later version may add.
		const body = {...usage.quota, bytes: size.read(), objects: numberOf(objects)}
		const {quota} = await admin('GET', path)
		const entries = (/** @type {object} */ limits) => String(Object.entries(limits).sort())
		if (entries(quota) !== entries(usage.quota)) throw changedElsewhere()
		await admin('PUT', `${path}/quota`, {body})
		toast('Saved the quota.')
		await reload()
	}
	const fields = [
		field('Size limit', size.control, meter(usage, 'bytes')),
		field('Object limit', objects, meter(usage, 'objects'))
	]
	return card(
		{title: 'Quota', subtitle: 'Old versions count, and so does the size of unfinished uploads.'},
		quotaShare(usage) >= 1 &&
			notice(
				'warn',
				'The quota is reached',
				'Writes that exceed it fail. Delete objects or raise the limit.'
			),
		form(
			{submit: 'Save quota', onsubmit, readOnly: !can('admin:SetBucketQuota')},
			div('field-row', fields)
		)
	)
}

/** @type {(scope: Scope) => HTMLElement} */
export function usageSection({bucket, signal}) {
	const section = div('stack')
	/** @type {Reload} */
	const reload = load(section, signal, async () => {
		/** @type {Usage} */
		const usage = await admin('GET', `/buckets/${encodeURIComponent(bucket)}`, {signal})
		const old = `${bytes(usage.noncurrentBytes)}, ${plural(usage.deleteMarkers, 'delete marker')}`
		const stats = [
			stat('Size', bytes(usage.bytes), plural(usage.objects, 'object')),
			stat('Old versions', count(usage.noncurrentVersions), old),
			stat('Unfinished uploads', count(usage.uploads), bytes(usage.uploadBytes)),
			stat('Owner', userText(usage.owner), `Since ${dateTime(usage.createdMilliseconds)}`)
		]
		return [
			usage.isCounting &&
				notice(
					'info',
					null,
					'Objects from before the upgrade are still being counted, so these are lower bounds.'
				),
			div('stats', stats),
			quotaCard(usage, reload)
		]
	})
	return section
}
