// The versions that nodes run, and finalizing an upgrade.

import {
	admin,
	button,
	can,
	card,
	confirmAction,
	dateTime,
	notice,
	table,
	toast,
	userText
} from '../../lib/index.js'
import {live} from './live.js'

/** @type {(signal: AbortSignal) => HTMLElement} */
export function upgradeCard(signal) {
	const onclick = async () => {
		await confirmAction({
			title: 'Finalize the upgrade',
			text: 'This turns on the features of the new version. Afterwards no node can go back to the previous one.',
			submit: 'Finalize',
			action: async () => {
				await admin('POST', '/upgrade/finalize')
				toast('The upgrade is finalized.')
			}
		})
		await refresh()
	}
	const finalize = button('Finalize upgrade', {icon: 'check', disabled: true, onclick})
	const {element, refresh} = live(signal, '/upgrade', (/** @type {Upgrade} */ upgrade) => {
		finalize.disabled = !upgrade.isPending || upgrade.blockers.length > 0
		return [
			summary(upgrade),
			table({
				caption: 'Versions',
				rows: upgrade.binaries,
				columns: [
					['Version', ({version}) => userText(version)],
					['Feature version', ({featureVersion}) => `${featureVersion}`, 'secondary'],
					['Nodes', ({nodes}) => userText(nodes.join(', '))]
				]
			})
		]
	})
	const subtitle = 'New features stay off, and a rollback possible, until it is finalized.'
	return card(
		{title: 'Upgrade', subtitle, actions: can('admin:FinalizeUpgrade') && finalize},
		element
	)
}

/** @type {(upgrade: Upgrade) => HTMLElement} */
function summary({isPending, blockers, finalizeAtMilliseconds, ...versions}) {
	if (!isPending) {
		const text = `Feature version ${versions.activeFeatureVersion} is active.`
		return notice('ok', 'No upgrade is pending', text)
	}
	const title = `The upgrade to feature version ${versions.targetFeatureVersion} is pending`
	if (blockers.length > 0) {
		return notice('warn', title, 'Upgrade these nodes first: ', userText(blockers.join(', ')))
	}
	const when =
		finalizeAtMilliseconds && ` It finalizes by itself on ${dateTime(finalizeAtMilliseconds)}.`
	return notice('info', title, `All nodes are upgraded.${when || ''}`)
}
