// An object's tags, and the dialog that also edits a bucket's.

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

/** @type {(root: Element | undefined) => Pair[]} */
export const tagsOf = root =>
	children(children(root, 'TagSet')[0], 'Tag').map(tag => [
		childText(tag, 'Key') ?? '',
		childText(tag, 'Value') ?? ''
	])

/** @type {(address: Address, signal?: AbortSignal) => Promise<Pair[]>} */
export async function readTags({bucket, key, version}, signal) {
	return tagsOf(await s3Xml({bucket, key, query: {tagging: '', versionId: version}, signal}))
}

/**
 * @param {Pair[]} pairs
 * @param {number} max
 * @param {(body: string, tags: Pair[]) => Promise<unknown>} save Gets a `Tagging` document.
 * @returns {Promise<boolean>}
 */
export function tagDialog(pairs, max, save) {
	const editor = pairEditor({noun: 'tag', pairs, max})
	const onsubmit = async () => {
		const tags = editor.read()
		const elements = tags.map(([name, value]) => xml('Tag', xml('Key', name), xml('Value', value)))
		await save(String(xml('Tagging', xml('TagSet', elements))), tags)
	}
	const rules = `Up to ${max} tags of letters, numbers, spaces and _ . : / = + - @`
	return formDialog(
		{title: 'Edit tags', submit: 'Save', onsubmit},
		muted('p', rules),
		editor.element
	)
}

/** @type {(address: Address, signal: AbortSignal) => Promise<boolean>} */
async function editTags(address, signal) {
	const {bucket, key, version} = address
	return tagDialog(await readTags(address, signal), TAGS_MAX, body =>
		s3({method: 'PUT', bucket, key, query: {tagging: '', versionId: version}, body})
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
