// The shared types of Assets/pages/objects. Only the type checker reads this file.

/** `next` is the following page's cursor. */
type Page = {entries: Entry[]; next?: string}

type Versioning = 'Enabled' | 'Suspended' | 'Off' | 'Unknown'

type Part = {etag: string; checksum: string}

type Pair = [string, string]

/** The prefix is empty or ends with a slash. */
type Folder = {bucket: string; prefix: string}

type Address = {bucket: string; key: string; version?: string}

interface Entry {
	key: string
	/** `marker` is a delete marker. */
	kind: 'folder' | 'object' | 'marker'
	size: number
	modified: number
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
