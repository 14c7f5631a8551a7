// An object's tags.

import {
	button,
	card,
	children,
	childText,
	describeError,
	formDialog,
	h,
	hasCode,
	load,
	muted,
	s3,
	s3Xml,
	visible,
	xml
} from '../../lib/index.js'
import {pairEditor, pairList} from './pairs.js'

const TAGS_MAX = 10

/** @type {(address: Address, signal?: AbortSignal) => Promise<Pair[]>} */
export async function readTags({bucket, key, version}, signal) {
	const root = await s3Xml({bucket, key, query: {tagging: '', versionId: version}, signal})
	return children(children(root, 'TagSet')[0], 'Tag').map(tag => [
		childText(tag, 'Key') ?? '',
		childText(tag, 'Value') ?? ''
	])
}

/** @type {(address: Address, signal: AbortSignal) => Promise<boolean>} */
async function editTags(address, signal) {
	const {bucket, key, version} = address
	const editor = pairEditor({noun: 'tag', pairs: await readTags(address, signal), max: TAGS_MAX})
	const onsubmit = async () => {
		const tags = editor
			.read()
			.map(([name, value]) => xml('Tag', xml('Key', name), xml('Value', value)))
		const body = String(xml('Tagging', xml('TagSet', tags)))
		await s3({method: 'PUT', bucket, key, query: {tagging: '', versionId: version}, body})
	}
	const rules = `Up to ${TAGS_MAX} tags of letters, numbers, spaces and _ . : / = + - @`
	return formDialog(
		{title: 'Edit tags', submit: 'Save', onsubmit},
		muted('p', rules),
		editor.element
	)
}

/** @type {(address: Address, isEditable: boolean, signal: AbortSignal) => HTMLElement} */
export function tagsCard(address, isEditable, signal) {
	const content = h('div')
	const onclick = async () => (await editTags(address, signal)) && reload()
	const edit = button('Edit', {icon: 'edit', small: true, name: 'Edit tags', onclick})
	const reload = load(content, signal, async () => {
		try {
			return pairList(await readTags(address, signal), 'No tags.')
		} catch (error) {
			if (!hasCode(error, 'AccessDenied')) throw error
			edit.hidden = true
			return muted('p', visible(describeError(error)))
		}
	})
	return card({title: 'Tags', actions: isEditable && edit}, content)
}
