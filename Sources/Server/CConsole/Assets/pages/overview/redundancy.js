// What may fail, the erasure profile and the progress of conversion.

import {bytes, card, group, plural} from '../../lib/index.js'
import {disksOfSingleMachine} from './machine.js'
import {taskView} from './maintenance.js'

/** @type {(title: string, state: string, warns: boolean, ...lines: (string | false)[]) => Child} */
const part = (title, state, warns, ...lines) =>
	group('task', title, taskView(title, {state, tone: warns ? 'warn' : 'neutral', lines}))

/** @param {FailureDomains} spare */
const domains = ({disks, machines, zones}) =>
	disks > 0
		? `${plural(disks, 'disk')}, ${plural(machines, 'machine')} or ${plural(zones, 'zone')}`
		: 'no disk'

/** @param {Status} status */
export function redundancyCard(status) {
	const {mayFail, erasure, conversion} = status
	const disks = disksOfSingleMachine(status)
	if (!mayFail || disks?.length === 1) return null
	const {overall, chunks} = mayFail
	const fallback = erasure?.fallbackProfiles ?? []
	return card(
		{title: 'Redundancy'},
		!disks &&
			part(
				'May fail',
				plural(Math.max(0, overall.disks), 'disk'),
				overall.disks < 1,
				`Metadata included: ${domains(overall)}.`,
				`Object data alone: ${domains(chunks)}.`
			),
		part(
			'Erasure coding',
			erasure?.profile ?? 'off',
			fallback.length > 0,
			...Object.entries(erasure?.bucketOverrides ?? {}).map(
				([profile, buckets]) => `${plural(buckets, 'bucket')}: ${profile}.`
			),
			...fallback.map(profile => `New ${profile} chunks are stored as copies for now.`)
		),
		conversion &&
			part(
				'Conversion',
				conversion.state,
				conversion.state === 'waiting' || conversion.skippedObjects > 0,
				`${bytes(conversion.remainingBytes)} left, ${bytes(conversion.convertedBytes)} converted.`,
				conversion.reason ?? false,
				conversion.skippedObjects > 0 && `${plural(conversion.skippedObjects, 'object')} skipped.`
			)
	)
}
