// Explains why a folder cannot be listed.

import {
	admin,
	ApiError,
	can,
	emptyState,
	errorState,
	h,
	link,
	p,
	session,
	userText
} from '../../lib/index.js'

/**
 * @type {(bucket: string, signal: AbortSignal) => Promise<string | undefined>}
 * @returns The bucket's owner, if the caller may know it and it is another account.
 */
async function otherOwner(bucket, signal) {
	const account = session().caller?.account
	if (!account || !can('admin:ListBuckets')) return undefined
	try {
		const {owner} = await admin('GET', `/buckets/${bucket}`, {signal})
		return owner === account ? undefined : owner
	} catch (error) {
		// The denial itself is shown either way.
		if (error instanceof ApiError) return undefined
		throw error
	}
}

/** @type {(error: ApiError, folder: Folder, signal: AbortSignal) => Promise<HTMLElement>} */
export async function deniedState({status, code, message, remedy}, folder, signal) {
	const {bucket, withDeleted} = folder
	const owner = await otherOwner(bucket, signal)
	if (!owner) {
		const hint = withDeleted
			? 'Turn off “Show deleted”, which needs the permission to list versions.'
			: 'If your key is limited to a folder, type its path, such as logs/, into the search and press Enter.'
		return errorState(new ApiError(status, code, message, `${hint} ${remedy}`))
	}
	const text = [
		p('Admin rights give no access to the objects of another account.'),
		p(
			'Sign in with a key of ',
			userText(owner),
			", or let the bucket's policy allow the account ",
			userText(session().caller?.account ?? ''),
			withDeleted ? ' to list versions.' : ' to list and download.'
		)
	]
	/** @type {(label: string, href: string) => HTMLElement} */
	const action = (label, href) => h('a', {class: 'button', href}, label)
	const actions = can() && [
		action('Open its keys', link(['access', 'keys'], {user: owner})),
		action('Edit the bucket policy', link(['buckets', bucket, 'settings', 'policy']))
	]
	const title = ['This bucket belongs to the account ', userText(owner)]
	const state = emptyState('lock', title, text, actions)
	state.setAttribute('role', 'alert')
	return state
}
