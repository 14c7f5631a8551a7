// The list of buckets, and the sections of a bucket's settings.

import {
	button,
	can,
	card,
	confirmAction,
	div,
	emptyState,
	h,
	link,
	navigate,
	replace,
	s3,
	tabs,
	toast
} from '../../lib/index.js'
import {corsRules} from './cors.js'
import {encryptionCard} from './encryption.js'
import {bucketHeader} from './header.js'
import {lifecycleRules} from './lifecycle.js'
import {renderList} from './list.js'
import {protectionCards} from './protection.js'
import {accessSettings} from './public-access.js'
import {ruleList} from './rule-list.js'
import {readSections} from './sections.js'
import {bucketTagsCard} from './tags.js'
import {usageSection} from './usage.js'

/** @type {Strings} */
const SECTIONS = {general: 'General', policy: 'Policy', lifecycle: 'Lifecycle', cors: 'CORS'}

/**
 * @param {HTMLElement} main
 * @param {Route} route
 */
export async function render(main, {parts, query, signal}) {
	const bucket = parts[1]
	if (bucket === undefined) {
		await renderList(main, query, signal)
		return
	}
	const {may, names} = await readSections({bucket, signal})
	const section = parts[3] ?? names[0] ?? 'general'
	const scope = {bucket, signal, may}
	const header = h('div')
	const drawHeader = () => replace(header, bucketHeader(bucket, 'settings', signal))
	const content = () => {
		if (Object.hasOwn(SECTIONS, section) && !names.includes(section))
			return emptyState('lock', 'This key may not read these settings')
		if (section === 'general') return generalSettings(scope)
		if (section === 'policy') return accessSettings(scope, drawHeader)
		if (section === 'lifecycle')
			return ruleList(scope, lifecycleRules, may.PutLifecycleConfiguration)
		if (section === 'cors') return ruleList(scope, corsRules, may.PutBucketCORS)
		return emptyState('search', 'Page not found', 'Choose a section.')
	}
	const items = names.map(name => ({
		label: SECTIONS[name],
		href: link(['buckets', bucket, 'settings', name]),
		current: name === section
	}))
	drawHeader()
	const body = div('stack', content())
	replace(main, header, div('settings', tabs(items, 'Settings'), body))
}

/** @param {string} bucket */
async function deleteBucket(bucket) {
	const isDeleted = await confirmAction({
		title: `Delete ${bucket}?`,
		text: 'Its policy, rules and quota are deleted with it, and any account can then take the name.',
		submit: 'Delete bucket',
		typed: bucket,
		action: () => s3({method: 'DELETE', bucket})
	})
	if (!isDeleted) return
	toast(`Deleted the bucket ${bucket}.`)
	navigate(['buckets'])
}

/** @type {(scope: Scope) => Child} */
function generalSettings(scope) {
	const onclick = () => deleteBucket(scope.bucket)
	return [
		can('admin:ListBuckets') && usageSection(scope),
		protectionCards(scope),
		encryptionCard(scope),
		bucketTagsCard(scope),
		scope.may.DeleteBucket &&
			card(
				{
					title: 'Delete',
					subtitle: 'Only an empty bucket can be deleted. Old versions and delete markers count.'
				},
				button('Delete bucket', {kind: 'danger', icon: 'trash', onclick})
			)
	]
}
