// A folder's page: its address, its tools, and the ways to add to it.

import {
	button,
	checkbox,
	checkInput,
	div,
	field,
	formDialog,
	h,
	InputError,
	permitted,
	replace,
	s3,
	textInput
} from '../../lib/index.js'
import {bucketHeader} from '../buckets/header.js'
import {FolderContent, PAGE_SIZE} from './folder-content.js'
import {readVersioning} from './listing.js'
import {folderNeeds} from './needs.js'
import {folderLink, parentOf, pathBar} from './paths.js'
import {confirmRestoreDeleted} from './restore.js'
import {searchControls} from './search.js'
import {showSize} from './size.js'
import {LISTED_ORDER} from './sorting.js'
import {dropZone, uploadButtons} from './upload/pick.js'
import {queueEvents} from './upload/queue.js'
import {downloadZip} from './zip/download.js'

const REFRESH_MILLISECONDS = 1000

/** @param {Folder} folder */
function createFolder(folder) {
	const {bucket, prefix} = folder
	const name = textInput({required: true})
	const onsubmit = async () => {
		const path = name.value.trim().replace(/\/$/, '')
		if (path.split('/').some(part => /^\.{0,2}$/.test(part))) {
			throw new InputError(name, 'A folder name cannot be empty, "." or "..".')
		}
		const key = `${prefix}${path}/`
		await s3({method: 'PUT', bucket, key, body: ''})
		location.hash = folderLink({...folder, prefix: key})
	}
	return formDialog(
		{title: 'New folder', submit: 'Create', onsubmit, errorAt: name},
		field('Name', name)
	)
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

/** @type {(folder: Folder, view: FolderView) => string} */
function viewLink(folder, {search, isDeep, sort}) {
	const prefix = folder.prefix + (isDeep ? '' : search)
	const query = {find: isDeep ? search : null, sort: sort === LISTED_ORDER ? null : sort}
	return folderLink({...folder, prefix}, query)
}

/** @type {(page: FolderPage, reload: Reload) => Child} The actions on the whole folder. */
function folderActions(page, reload) {
	const folder = page.folder()
	const {bucket, prefix, withDeleted} = folder
	/** @type {Selected[]} */
	const whole = [{kind: 'folder', key: prefix}]
	/** @type {(label: string, icon: string, onclick: () => unknown) => HTMLElement} */
	const action = (label, icon, onclick) => button(label, {icon, iconOnly: true, onclick})
	const restore = () => confirmRestoreDeleted(bucket, whole).then(reload)
	return [
		withDeleted &&
			page.may.restore &&
			button('Restore folder', {icon: 'history', onclick: restore}),
		page.may.listAll && action('Folder size', 'sum', () => showSize(folder)),
		page.may.listAll &&
			page.may.read &&
			action('Download folder', 'download', () =>
				downloadZip({...folder, prefix: parentOf(prefix)}, whole)
			),
		action('Refresh', 'refresh', reload)
	]
}

/**
 * @param {HTMLElement} main
 * @param {Folder} place
 * @param {Omit<FolderView, 'cursors'>} initial
 * @param {AbortSignal} signal
 */
export async function renderFolder(main, place, initial, signal) {
	const {bucket, prefix} = place
	const [may] = await permitted({bucket, signal}, [folderNeeds(prefix, PAGE_SIZE)])
	/** @type {FolderPage} */
	const page = {
		// The cursors are kept in the history, so that Back returns to the same page.
		view: {...initial, cursors: history.state?.cursors ?? []},
		folder: () => ({bucket, prefix, withDeleted: page.view.withDeleted}),
		selected: new Set(),
		versioning: readVersioning(bucket, signal),
		may,
		signal,
		show: async change => {
			page.view = {...page.view, cursors: [], ...change}
			page.selected.clear()
			history.replaceState({cursors: page.view.cursors}, '', viewLink(page.folder(), page.view))
			drawTools()
			await (change.cursors || change.sort ? content.rearrange() : reload())
			if (change.cursors && !signal.aborted) window.scrollTo(0, 0)
		}
	}
	const content = new FolderContent(page)
	const reload = () => content.reload()
	const search = searchControls(page)
	const [path, tools] = [div('path'), div('line')]
	const drawTools = () => {
		replace(path, pathBar(page.folder(), prefix))
		replace(tools, folderActions(page, reload))
		search.update()
	}
	drawTools()

	const toggle = checkInput(initial.withDeleted)
	toggle.addEventListener('change', () => page.show({withDeleted: toggle.checked}))
	const deleted = h('div', {hidden: !initial.withDeleted}, checkbox('Show deleted', toggle))
	void page.versioning.then(state => {
		deleted.hidden &&= state === 'Off' || !may.listDeleted
	})
	const newFolder = button('New folder', {icon: 'plus', onclick: () => createFolder(page.folder())})
	const actions = [may.createFolder && newFolder, may.upload && uploadButtons(place)]
	main.append(
		bucketHeader(bucket, 'objects', signal, actions, prefix),
		div('toolbar folder-tools', path, deleted, search.box, tools),
		search.note,
		...content.elements
	)
	if (may.upload) main.append(dropZone(place, signal))
	const refresh = async () => {
		if (content.isCheap) await reload()
	}
	followUploads(place, refresh, signal)
}
