// The shared types of Assets/pages/objects. Only the type checker reads this file.

/** `next` is the following page's cursor. */
type Page = {entries: Entry[]; next?: string}

type Versioning = 'Enabled' | 'Suspended' | 'Off' | 'Unknown'

type Part = {etag: string; checksum: string}

type Pair = [string, string]

/** The prefix is empty or ends with a slash. Links pass on `withDeleted`, which is "Show deleted". */
type Folder = {bucket: string; prefix: string; withDeleted?: boolean}

type Address = {bucket: string; key: string; version?: string; withDeleted?: boolean}

/** A minus sign reverses the order. */
type Sort = `${'' | '-'}${'name' | 'size' | 'modified'}`

interface FolderView {
	search: string
	/** Whether the search looks within names and in subfolders, not at how names begin. */
	isDeep: boolean
	sort: Sort
	withDeleted: boolean
	/** Those of the pages after the first, up to the current one. */
	cursors: string[]
}

/** A folder, while its page is open. */
interface FolderPage {
	view: FolderView
	folder: () => Folder
	/** Changes the view, and returns to the first page unless the change names another. */
	show: (change: Partial<FolderView>) => Promise<void>
	/** It outlives the table, so that a refresh keeps the selection. */
	selected: Set<string>
	versioning: Promise<Versioning>
	may: Record<string, boolean>
	signal: AbortSignal
}

/** An object, or a folder with all that it contains. */
type Selected = Pick<Entry, 'kind' | 'key'>

/** A scan is `paused` at its limit of pages and can continue; a `full` one cannot. */
type ScanState = 'running' | 'done' | 'stopped' | 'paused' | 'full' | 'failed'

interface ScanJob {
	read: (cursor: string | undefined, signal: AbortSignal) => Promise<Page>
	take: (entries: Entry[]) => void
	/** Whether what `take` keeps has reached its limit. */
	isFull?: () => boolean
	/** Requests after which it pauses. */
	pagesMax?: number
	/** Called before each request, and at the end. */
	onchange: () => unknown
	signal: AbortSignal
}

/** A path that ends with a slash is a folder. */
type ZipMember = {entry: Entry; path: string; isRenamed: boolean}

/** Where an archive goes. A write either appends, or replaces bytes of an earlier one. */
interface ZipSink {
	write: (position: number, data: Blob) => Promise<void>
	/** Hands the complete file to the user. */
	close: () => Promise<void>
	/** Discards what was written. */
	abort: () => Promise<void>
}

interface Entry {
	key: string
	/** `marker` is a delete marker. */
	kind: 'folder' | 'object' | 'marker'
	size: number
	modified: number
	etag?: string
	version?: string
	isLatest: boolean
}

type UploadState = 'waiting' | 'running' | 'done' | 'failed' | 'conflict'

interface Upload {
	transfer: import('../Assets/pages/objects/upload/transfer.js').Transfer
	state: UploadState
	problem?: string
	control?: AbortController
}

/** A path that ends with a slash is an empty folder. */
type UploadSource = {path: string; file: Blob}
