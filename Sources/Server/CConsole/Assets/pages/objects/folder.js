// A folder: its search, its pages, and the ways to add to it.

import {
	ApiError,
	button,
	checkbox,
	checkInput,
	div,
	emptyState,
	errorState,
	field,
	formDialog,
	h,
	hasCode,
	icon,
	InputError,
	load,
	permitted,
	s3,
	textInput,
	userText
} from '../../lib/index.js'
import {bucketHeader} from '../buckets/header.js'
import {folderTable} from './folder-table.js'
import {listObjects, listWithDeleted, readVersioning} from './listing.js'
import {entryNeeds, folderNeeds} from './needs.js'
import {pager} from './pager.js'
import {folderLink, pathBar} from './paths.js'
import {dropZone, uploadButtons} from './upload/pick.js'
import {queueEvents} from './upload/queue.js'

/** @typedef {{search: string, cursors: string[], withDeleted: boolean}} View */

const PAGE_SIZE = 100
const SEARCH_MILLISECONDS = 250
const REFRESH_MILLISECONDS = 1000

/** @param {Folder} folder */
function createFolder({bucket, prefix}) {
	const name = textInput({required: true})
	const onsubmit = async () => {
		const path = name.value.trim().replace(/\/$/, '')
		if (path.split('/').some(part => /^\.{0,2}$/.test(part))) {
			throw new InputError(name, 'A folder name cannot be empty, "." or "..".')
		}
		const key = `${prefix}${path}/`
		await s3({method: 'PUT', bucket, key, body: ''})
		location.hash = folderLink(bucket, key)
	}
	return formDialog(
		{title: 'New folder', submit: 'Create', onsubmit, errorAt: name},
		field('Name', name)
	)
}

/** @type {(view: View, mayUpload: boolean) => HTMLElement} */
function emptyFolder({search, cursors}, mayUpload) {
	if (cursors.length > 0) return emptyState('folder', 'Nothing on this page')
	if (search) {
		const text = ['No name here begins with “', userText(search), '”. Upper and lower case differ.']
		return emptyState('search', 'No matches', text)
	}
	const text = mayUpload && 'Drop files or folders here to upload them.'
	return emptyState(mayUpload ? 'upload' : 'folder', 'This folder is empty', text)
}

/**
 * @type {(folder: Folder, view: View, signal: AbortSignal) => Promise<Page>}
 * @returns Folders first, without the folder's own object.
 */
async function readPage({bucket, prefix}, {search, cursors, withDeleted}, signal) {
	const listing = {
		bucket,
		prefix: prefix + search,
		delimiter: '/',
		limit: PAGE_SIZE,
		cursor: cursors.at(-1),
		signal
	}
	const {entries, next} = await (withDeleted ? listWithDeleted : listObjects)(listing)
	const folders = entries.filter(({kind}) => kind === 'folder')
	// The folder's own object is shown only if it has content, or versions that may need deleting.
	const objects = entries.filter(
		({kind, key, size}) => kind !== 'folder' && (key !== prefix || size > 0 || withDeleted)
	)
	return {entries: [...folders, ...objects], next}
}

/** @type {(error: ApiError, view: View) => HTMLElement} */
function deniedState({status, code, message, remedy}, {withDeleted}) {
	const hint = withDeleted
		? 'Turn off “Show deleted”, which needs the permission to list versions.'
		: 'If your key is limited to a folder, type its path, such as logs/, into the search and press Enter.'
	return errorState(new ApiError(status, code, message, `${hint} ${remedy}`))
}

/**
 * @param {Folder} folder
 * @param {string} value
 * @param {(search: string) => unknown} onsearch
 * @param {AbortSignal} signal
 * @returns {HTMLElement} Enter on a path with a slash opens that folder.
 */
function searchBox({bucket, prefix}, value, onsearch, signal) {
	const label = 'Search by prefix'
	const input = textInput({type: 'search', value, placeholder: label, 'aria-label': label})
	let timer = 0
	const search = () => signal.aborted || onsearch(input.value)
	input.addEventListener('input', () => {
		clearTimeout(timer)
		timer = setTimeout(search, SEARCH_MILLISECONDS)
	})
	/** @param {Event} event */
	const onsubmit = event => {
		event.preventDefault()
		clearTimeout(timer)
		if (!input.value.includes('/')) search()
		else {
			const target = folderLink(bucket, prefix + input.value)
			// A search has put this address there already, and setting it again would do nothing.
			history.replaceState(null, '', folderLink(bucket, prefix))
			location.hash = target
		}
	}
	return h('form', {class: 'search', role: 'search', onsubmit}, icon('search'), input)
}

/**
 * @param {Folder} folder
 * @param {Reload} reload Called soon after uploads into the folder, never concurrently.
 * @param {AbortSignal} signal
 */
function followUploads({bucket, prefix}, reload, signal) {
	let isStale = false
	let isRefreshing = false
	/** @param {Event} event */
	const onstored = async event => {
		const {detail} = /** @type {CustomEvent<Address>} */ (event)
		isStale ||= detail.bucket === bucket && detail.key.startsWith(prefix)
		if (isRefreshing) return
		isRefreshing = true
		while (isStale && !signal.aborted) {
			isStale = false
			await reload()
			await new Promise(resolve => setTimeout(resolve, REFRESH_MILLISECONDS))
		}
		isRefreshing = false
	}
	queueEvents.addEventListener('stored', onstored, {signal})
}

/**
 * @param {HTMLElement} main
 * @param {Folder} folder
 * @param {string} search
 * @param {AbortSignal} signal
 */
export async function renderFolder(main, folder, search, signal) {
	const {bucket, prefix} = folder
	const [may] = await permitted({bucket, signal}, [folderNeeds(prefix, PAGE_SIZE)])
	/** @type {View} Kept in the history, so that Back returns to the same page. */
	let view = {cursors: [], withDeleted: false, ...history.state?.folder, search}
	/** @type {Set<string>} */
	const selected = new Set()
	const content = div('stack folder')

	/** @param {Partial<View>} change */
	const show = async change => {
		view = {...view, cursors: [], ...change}
		selected.clear()
		history.replaceState({folder: view}, '', folderLink(bucket, prefix + view.search))
		await reload()
		if (change.cursors && !signal.aborted) window.scrollTo(0, 0)
	}
	const reload = load(content, signal, async () => {
		const shown = view
		try {
			const {entries, next} = await readPage(folder, shown, signal)
			const pages = pager(shown.cursors, next, cursors => show({cursors}))
			if (entries.length === 0) return [emptyFolder(shown, may.upload), pages]
			const rights = await permitted({bucket, signal}, entries.map(entryNeeds))
			const rows = entries.map((entry, i) => ({...entry, may: rights[i]}))
			return folderTable({folder, entries: rows, selected, pages, versioning, reload})
		} catch (error) {
			if (hasCode(error, 'AccessDenied')) return deniedState(error, shown)
			throw error
		}
	})

	const toggle = checkInput(view.withDeleted)
	toggle.addEventListener('change', () => show({withDeleted: toggle.checked}))
	const deleted = h('div', {hidden: !view.withDeleted}, checkbox('Show deleted', toggle))
	const versioning = readVersioning(bucket, signal)
	void versioning.then(state => {
		deleted.hidden &&= state === 'Off' || !may.listDeleted
	})
	const newFolder = button('New folder', {icon: 'plus', onclick: () => createFolder(folder)})
	const toolbar = div(
		'toolbar folder-tools',
		pathBar(bucket, prefix),
		deleted,
		searchBox(folder, search, text => show({search: text}), signal),
		button('Refresh', {icon: 'refresh', iconOnly: true, onclick: () => reload()})
	)
	const actions = [may.createFolder && newFolder, may.upload && uploadButtons(folder)]
	main.append(bucketHeader(bucket, 'objects', signal, actions, prefix), toolbar, content)
	if (may.upload) main.append(dropZone(folder, signal))
	followUploads(folder, reload, signal)
}
