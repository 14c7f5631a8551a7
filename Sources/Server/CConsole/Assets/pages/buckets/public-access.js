// Who can reach a bucket: its exposure, its policy and its public access block.

import {
	button,
	checkbox,
	checkInput,
	children,
	childText,
	confirmAction,
	div,
	form,
	hasCode,
	muted,
	notice,
	p,
	s3,
	s3Xml,
	toast,
	xml,
	Xml
} from '../../lib/index.js'
import {markup, withContent} from './markup.js'
import {policyForm} from './policy.js'
import {clusterBlocksPublicAccess, readExposure} from './public-mark.js'
import {changedElsewhere, readSetting, settingCard} from './settings-api.js'

const BLOCKS = [
	['BlockPublicPolicy', 'Refuse a new public policy', 'A stored policy still applies.'],
	[
		'RestrictPublicBuckets',
		'Disable a public policy',
		'It then allows nothing, even to accounts that it names.'
	],
	['BlockPublicAcls', 'Refuse new public ACLs', 'Stored ACLs still apply.'],
	['IgnorePublicAcls', 'Ignore public ACLs', 'Those of the bucket and of its objects.']
]

/** @type {Record<Exposure, ['danger' | 'warn' | 'ok', string, string]>} */
const EXPOSURES = {
	public: [
		'danger',
		'This bucket is public',
		'Its policy or ACL grants access to everyone. Remove that grant, or block public access below.'
	],
	blocked: [
		'warn',
		'This bucket is public, but blocked',
		'Its public grants apply again if the block is lifted.'
	],
	private: [
		'ok',
		'This bucket is not public',
		'An object can still be public through its own ACL, unless public ACLs are ignored.'
	]
}

/** @type {(grant: Element) => boolean} */
const isPublicGrant = grant =>
	/\/(All|Authenticated)Users$/.test(childText(children(grant, 'Grantee')[0], 'URI') ?? '')

/**
 * @type {(scope: Scope, onchange: Task) => Promise<Child>}
 * @returns The ACL's public grants, if it has any.
 */
async function publicGrants({bucket, signal, may}, onchange) {
	const request = {bucket, query: {acl: ''}}
	/** @type {(acl: Element) => Element[]} */
	const grantsOf = acl =>
		children(children(acl, 'AccessControlList')[0], 'Grant').filter(isPublicGrant)
	let grants
	try {
		grants = grantsOf(await s3Xml({...request, signal}))
	} catch (error) {
		if (hasCode(error, 'AccessDenied')) return muted('p', 'This key may not read the ACL.')
		throw error
	}
	const action = async () => {
		const acl = await s3Xml(request)
		for (const grant of grantsOf(acl)) grant.remove()
		await s3({...request, method: 'PUT', body: markup(acl)})
		await onchange()
	}
	const submit = 'Remove public grants'
	const onclick = () =>
		confirmAction({title: `${submit}?`, text: 'Grants to named accounts stay.', submit, action})
	const permissions = [...new Set(grants.map(grant => childText(grant, 'Permission')))].join(', ')
	return (
		grants.length > 0 && [
			p(`The bucket's ACL has public grants: ${permissions}.`),
			may.PutBucketAcl && button(submit, {onclick})
		]
	)
}

/**
 * @param {Scope} scope
 * @param {Task} onchange
 */
async function blockForm(scope, onchange) {
	const stored = await readSetting(scope, 'publicAccessBlock')
	const boxes = BLOCKS.map(([name]) => checkInput(childText(stored, name) === 'true'))
	const onsubmit = async () => {
		const current = await readSetting(scope, 'publicAccessBlock')
		if ((current && markup(current)) !== (stored && markup(stored))) throw changedElsewhere()
		const unknown = [...(stored?.children ?? [])].filter(
			child => !BLOCKS.some(([name]) => name === child.tagName)
		)
		const content = [
			...BLOCKS.map(([name], i) => xml(name, String(boxes[i].checked))),
			...unknown.map(child => markup(child))
		].join('')
		const body = stored
			? withContent(stored, content)
			: xml('PublicAccessBlockConfiguration', new Xml(content))
		await s3({
			method: 'PUT',
			bucket: scope.bucket,
			query: {publicAccessBlock: ''},
			body: String(body)
		})
		toast('Saved the public access block.')
		await onchange()
	}
	return form(
		{submit: 'Save block', onsubmit, readOnly: !scope.may.PutBucketPublicAccessBlock},
		(await clusterBlocksPublicAccess(scope.signal)) &&
			notice(
				'info',
				null,
				"The cluster's BLOCK_PUBLIC_ACCESS applies all four, whatever is set here."
			),
		div(
			'grid',
			BLOCKS.map(([, label, hint], i) => checkbox(label, boxes[i], hint))
		)
	)
}

/** @type {(scope: Scope, redrawMark: () => void) => Child} */
export function accessSettings(scope, redrawMark) {
	const {signal, may} = scope
	const refresh = () => {
		redrawMark()
		return exposure.reload()
	}
	/** @type {ReturnType<typeof settingCard>} */
	const exposure = settingCard(
		signal,
		may.GetBucketPolicyStatus,
		{
			title: 'Public access',
			subtitle: 'Whether the policy or the ACL opens the bucket to everyone.'
		},
		async () => [
			notice(...EXPOSURES[await readExposure(scope)]),
			await publicGrants(scope, refresh)
		]
	)
	const policy = settingCard(
		signal,
		may.GetBucketPolicy,
		{
			title: 'Bucket policy',
			subtitle: "Grants access to other accounts, or denies it to anyone, in AWS's policy language."
		},
		reload => policyForm(scope, () => Promise.all([reload(), refresh()]))
	)
	const block = settingCard(
		signal,
		may.GetBucketPublicAccessBlock,
		{title: 'Block public access', subtitle: 'Overrides public grants without deleting them.'},
		reload => blockForm(scope, () => Promise.all([reload(), refresh()]))
	)
	return [exposure.element, policy.element, block.element]
}
