// A bucket's default encryption.

import {
	children,
	childText,
	div,
	field,
	form,
	s3,
	s3Xml,
	select,
	shownFor,
	textInput,
	toast,
	xml,
	Xml
} from '../../lib/index.js'
import {markup} from './markup.js'
import {changedElsewhere, settingCard} from './settings-api.js'

const DEFAULT = 'ApplyServerSideEncryptionByDefault'
const METHODS = {AES256: "The cluster's key (SSE-S3)", 'aws:kms': 'A key in Vault (SSE-KMS)'}

/** @param {Scope} scope */
export function encryptionCard({bucket, signal, may}) {
	const heading = {title: 'Default encryption', subtitle: 'Applies to new objects only.'}
	const request = {bucket, query: {encryption: ''}}
	return settingCard(signal, may.GetEncryptionConfiguration, heading, async reload => {
		const stored = await s3Xml({...request, signal})
		const [rule] = children(stored, 'Rule')
		const [current] = children(rule, DEFAULT)
		const method = select(METHODS, childText(current, 'SSEAlgorithm'))
		const key = textInput({value: childText(current, 'KMSMasterKeyID')})
		const onsubmit = async () => {
			if (markup(await s3Xml(request)) !== markup(stored)) throw changedElsewhere()
			const name = method.value === 'aws:kms' && key.value.trim()
			const chosen = [xml('SSEAlgorithm', method.value), name && xml('KMSMasterKeyID', name)]
			const kept = [...rule.children].map(child => child !== current && new Xml(markup(child)))
			const body = String(xml(stored.tagName, xml('Rule', xml(DEFAULT, chosen), kept)))
			await s3({...request, method: 'PUT', body})
			toast('Saved the default encryption.')
			await reload()
		}
		const keyField = field('KMS key', key, 'A transit key. Empty means SSE_KMS_DEFAULT_KEY.')
		return form(
			{submit: 'Save encryption', onsubmit, readOnly: !may.PutEncryptionConfiguration},
			div('field-row', field('Encrypt with', method), shownFor(method, ['aws:kms'], keyField))
		)
	}).element
}
