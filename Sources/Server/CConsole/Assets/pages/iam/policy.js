// The cards of a managed policy.

import {badge, card, dateTime, dialog, rowAction} from '../../lib/index.js'
import {ask, collection, policyQuestion, showPolicy} from './parts.js'

/** @param {EntityPage} page */
export async function policyCards(page) {
	const {visit, entity, call} = page
	/** @param {string} VersionId */
	const read = async VersionId =>
		(await call('GetPolicyVersion', {VersionId})).PolicyVersion.Document
	const text = await read(entity.DefaultVersionId)
	return [
		card({title: 'Document', subtitle: `Attachments: ${entity.AttachmentCount}`}, showPolicy(text)),
		collection(page, {
			title: 'Versions',
			noun: 'version',
			rows: (await call('ListPolicyVersions')).Versions,
			name: row => row.VersionId,
			detail: row =>
				row.IsDefaultVersion === 'true'
					? badge('In use', 'ok')
					: dateTime(Date.parse(row.CreateDate)),
			actions: ({VersionId}) =>
				VersionId !== entity.DefaultVersionId && [
					rowAction('Show', 'eye', VersionId, async () =>
						dialog({title: VersionId, wide: true}, showPolicy(await read(VersionId)))
					),
					rowAction('Use', 'history', VersionId, () =>
						call('SetDefaultPolicyVersion', {VersionId}).then(visit.reload)
					)
				],
			add: title =>
				ask(visit, title, {PolicyDocument: policyQuestion(text)}, values =>
					call('CreatePolicyVersion', {...values, SetAsDefault: true})
				),
			remove: ({VersionId}) => call('DeletePolicyVersion', {VersionId})
		})
	]
}
