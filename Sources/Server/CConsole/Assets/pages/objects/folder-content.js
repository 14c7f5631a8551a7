// What a folder's page lists: a page of S3's listing, or of the rows that a scan has collected.

import {
	div,
	emptyState,
	errorState,
	hasCode,
	load,
	permitted,
	replace,
	userText
} from '../../lib/index.js'
import {collect, coverage} from './collection.js'
import {deniedState} from './denied.js'
import {folderTable} from './folder-table.js'
import {isShownIn, listObjects, listWithDeleted} from './listing.js'
import {entryNeeds} from './needs.js'
import {pager} from './pager.js'
import {scanStatus} from './scan.js'
import {LISTED_ORDER, sorted} from './sorting.js'

export const PAGE_SIZE = 100

/** @type {(view: FolderView) => boolean} */
const needsScan = ({isDeep, sort}) => isDeep || sort !== LISTED_ORDER

/** @type {(page: FolderPage) => Promise<HTMLElement>} */
async function emptyFolder({view, may, versioning}) {
	const {search, isDeep, cursors, withDeleted} = view
	if (cursors.length > 0) return emptyState('folder', 'Nothing on this page')
	if (search) {
		const text = isDeep
			? ['No name in this folder or below it contains “', userText(search), '”.']
			: ['No name here begins with “', userText(search), '”. Upper and lower case differ.']
		return emptyState('search', 'No matches', text)
	}
	const mayHide = !withDeleted && may.listDeleted && !['Off', 'Unknown'].includes(await versioning)
	const text = [
		may.upload && 'Drop files or folders here to upload them. ',
		mayHide && 'Deleted objects are hidden.'
	]
	return emptyState(may.upload ? 'upload' : 'folder', 'This folder is empty', text)
}

export class FolderContent {
	#status = scanStatus('Listing')
	#rows = div('stack folder')
	/** @type {(ReturnType<typeof collect> & {control: AbortController}) | undefined} */
	#collection
	/** The number of rows that the table had during a scan. */
	#drawn = 0
	#page
	#redraw

	/** @param {FolderPage} page */
	constructor(page) {
		this.#page = page
		this.elements = [this.#status.element, this.#rows]
		this.#startScan()
		this.#redraw = load(this.#rows, page.signal, () => this.#produce())
		void this.#collection?.scan.run()
	}

	/** Whether reading it all again takes a single request. */
	get isCheap() {
		const scan = this.#collection?.scan
		return !scan || (scan.pages <= 1 && ['running', 'done'].includes(scan.state))
	}

	/** Lists the folder again. */
	async reload() {
		this.#startScan()
		if (!this.#collection) await this.#redraw()
		else void this.#collection.scan.run()
	}

	/** Shows another page or order. Collected rows are kept. */
	rearrange() {
		if (!this.#collection || !needsScan(this.#page.view)) return this.reload()
		this.#drawn = -1
		return this.#onscan()
	}

	#startScan() {
		const {view, signal} = this.#page
		this.#collection?.control.abort()
		this.#collection = undefined
		this.#drawn = -1
		if (!needsScan(view)) {
			replace(this.#status.element)
			return
		}
		const control = new AbortController()
		const ended = AbortSignal.any([signal, control.signal])
		const onchange = () => ended.aborted || this.#onscan()
		this.#collection = {...collect(this.#page.folder(), view, onchange, ended), control}
	}

	/** While a scan runs, a search shows its matches so far. A sorted list waits for the end. */
	async #onscan() {
		if (!this.#collection) return
		const {scan, rows} = this.#collection
		const {view} = this.#page
		if (scan.state === 'failed' && scan.pages === 0) replace(this.#status.element)
		else this.#status.update(scan, coverage(scan, rows, view))
		const needed = (view.cursors.length + 1) * PAGE_SIZE + 1
		const shown = view.sort === LISTED_ORDER ? Math.min(rows.length, needed) : 0
		// The old table stays during the first request, which is the only one in most folders.
		if (scan.state === 'running' && (scan.pages === 0 || shown === this.#drawn)) return
		this.#drawn = shown
		await this.#redraw()
	}

	/** @returns {Promise<Page | undefined>} Undefined if there is nothing to show yet. */
	async #read() {
		const {view, signal} = this.#page
		const cursor = view.cursors.at(-1)
		if (!this.#collection) {
			const folder = this.#page.folder()
			const list = view.withDeleted ? listWithDeleted : listObjects
			const scope = {bucket: folder.bucket, prefix: folder.prefix + view.search, delimiter: '/'}
			const {entries, next} = await list({...scope, limit: PAGE_SIZE, cursor, signal})
			return {entries: sorted(entries.filter(isShownIn(folder)), LISTED_ORDER), next}
		}
		const {scan, rows} = this.#collection
		if (scan.state === 'failed' && scan.pages === 0) throw scan.error
		const start = Number(cursor ?? 0)
		const isReady = view.sort === LISTED_ORDER && start < rows.length
		if (scan.state === 'running' && !isReady) return undefined
		if (scan.state !== 'done' && rows.length === 0) return undefined
		// Matches stay in the order of their paths, so that later ones do not move earlier ones.
		const all = view.sort === LISTED_ORDER ? rows : sorted(rows, view.sort)
		const end = start + PAGE_SIZE
		return {entries: all.slice(start, end), next: end < all.length ? String(end) : undefined}
	}

	/** @returns {Promise<Child>} */
	async #produce() {
		const page = this.#page
		const {view, signal} = page
		const folder = page.folder()
		const scan = this.#collection?.scan
		const total = scan?.state === 'done' ? this.#collection?.rows.length : undefined
		try {
			const listed = await this.#read()
			if (!listed) return null
			const {entries, next} = listed
			const pages = pager(view.cursors, next, cursors => page.show({cursors}))
			if (entries.length === 0) return [await emptyFolder(page), pages]
			const rights = await permitted({bucket: folder.bucket, signal}, entries.map(entryNeeds))
			const rows = entries.map((entry, i) => ({...entry, may: rights[i]}))
			return folderTable(page, {entries: rows, pages, total, reload: () => this.reload()})
		} catch (error) {
			if (hasCode(error, 'AccessDenied')) return deniedState(error, folder, signal)
			if (scan && error === scan.error) return errorState(error, () => this.reload())
			throw error
		}
	}
}
