// A bucket's tags.

import {button, s3, toast} from '../../lib/index.js'
import {pairList} from '../objects/pairs.js'
import {tagDialog, tagsOf} from '../objects/tags.js'
import {changedElsewhere, readSetting, settingCard} from './settings-api.js'

const TAGS_MAX = 50

/** @param {Scope} scope */
export function bucketTagsCard(scope) {
	const {bucket, signal, may} = scope
	const heading = {
		title: 'Tags',
		subtitle: 'Labels for your own tools. Objects do not inherit them.'
	}
	const read = async () => tagsOf(await readSetting(scope, 'tagging'))
	return settingCard(signal, may.GetBucketTagging, heading, async reload => {
		const stored = await read()
		/** @type {(body: string, tags: Pair[]) => Promise<void>} */
		const save = async (body, tags) => {
			if (JSON.stringify(await read()) !== JSON.stringify(stored)) throw changedElsewhere()
			const change = tags.length > 0 ? {method: 'PUT', body} : {method: 'DELETE'}
			await s3({...change, bucket, query: {tagging: ''}})
			toast('Saved the tags.')
		}
		const onclick = () => tagDialog(stored, TAGS_MAX, save).then(reload)
		return [
			pairList(stored, 'No tags.'),
			may.PutBucketTagging && button('Edit tags', {icon: 'edit', onclick})
		]
	}).element
}
