// The shared types of Assets/pages/operations. Only the type checker reads this file.

interface Backup {
	target: string
	isScheduled: boolean
	state: 'running' | 'complete' | 'failed'
	failure?: string
	createdMilliseconds: number
	bytes: number
}

interface Census {
	request: number
	objects: number
	presentCopies: number
	nodes: Record<string, {missing: number; unknown: number}>
}

interface FsckRange {
	objects: number
	repairsLeft: number
	runningRequest?: number
	checkedObjects?: number
	last?: Census
}

interface Fsck {
	request: number
	ranges: Record<string, FsckRange>
	comparisons: Record<string, {differing: string[]}>
}

interface Scrub {
	label: string
	state: 'running' | 'idle' | 'down' | 'unsupported'
	percent?: number
	corruptChunks?: number
	last?: {finishedMilliseconds: number}
}

interface Upgrade {
	activeFeatureVersion: number
	targetFeatureVersion: number
	isPending: boolean
	blockers: string[]
	finalizeAtMilliseconds?: number
	binaries: {version: string; featureVersion: number; nodes: string[]}[]
}

interface BackupList {
	backups: Backup[]
	configuredTarget?: string
}
