// The shared types of Assets/pages/undo. Only the type checker reads this file.

interface UndoBucket {
	name: string
	/** Tells apart the buckets that have had one name. */
	id: string
	owner: string
	windowMilliseconds: number
	versions: number
	bytes: number
	completeSinceMilliseconds?: number
	deletedMilliseconds?: number
	/** The command that finishes an interrupted restore or rewind. */
	unfinished?: string
}

interface RemovedObject {
	key: string
	size: number
	removedMilliseconds: number
	cause: string
	isMissing: boolean
	isLost: boolean
}

type RemovedList = {bucket: UndoBucket; objects: RemovedObject[]; next?: string}

/** A restore or a rewind. `time` is RFC 3339. */
interface UndoJob {
	verb: 'restore' | 'rewind'
	bucket: UndoBucket
	prefix: string
	time: string
	keys?: string[]
	acceptIncomplete?: boolean
}

/** The response to one request of a restore or a rewind, or the sum of several. */
interface UndoPage {
	bucket: UndoBucket
	time: string
	restored: number
	replaced: number
	deleted: number
	bytes: number
	copiedBytes: number
	undecided: number
	failed: number
	changes: {key: string; action: string}[]
	failures: {key: string; reason: string}[]
	notes: string[]
	isIncomplete: boolean
	start: string
	next?: string
}
