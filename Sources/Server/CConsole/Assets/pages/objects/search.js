// A folder's search box. Typing filters by how names begin; Enter searches within names.

import {button, div, h, icon, muted, replace, textInput, userText} from '../../lib/index.js'
import {folderLink} from './paths.js'

const SEARCH_MILLISECONDS = 250

/**
 * @param {FolderPage} page
 * @returns {{box: HTMLElement, note: HTMLElement, update: () => void}} The note says which of the
 *   two searches is shown, and offers the other.
 */
export function searchControls(page) {
	const label = 'Search this folder'
	const value = page.view.search
	const input = textInput({type: 'search', value, placeholder: label, 'aria-label': label})
	const note = div('row search-note')
	let timer = 0
	/** @param {boolean} isDeep */
	const search = isDeep => {
		clearTimeout(timer)
		if (!page.signal.aborted) void page.show({search: input.value, isDeep: isDeep && !!input.value})
	}
	input.addEventListener('input', () => {
		clearTimeout(timer)
		timer = setTimeout(() => search(page.view.isDeep), SEARCH_MILLISECONDS)
	})
	/** @param {Event} event */
	const onsubmit = event => {
		event.preventDefault()
		if (!input.value.includes('/')) return search(true)
		clearTimeout(timer)
		const folder = page.folder()
		// A search has put this address there already, and setting it again would do nothing.
		history.replaceState(null, '', folderLink(folder))
		location.hash = folderLink({...folder, prefix: folder.prefix + input.value})
	}
	const update = () => {
		const {search: text, isDeep} = page.view
		const scope = isDeep ? 'here and in subfolders that contain' : 'in this folder that begin with'
		const other = isDeep ? 'Match the beginning only' : 'Search within names'
		replace(
			note,
			text !== '' && [
				muted('span', `Names ${scope} “`, userText(text), '”.'),
				button(other, {small: true, onclick: () => search(!isDeep)})
			]
		)
	}
	update()
	const box = h('form', {class: 'search', role: 'search', onsubmit}, icon('search'), input)
	return {box, note, update}
}
