// The shared types of Assets/pages/operations. Only the type checker reads this file.

interface Backup {
	target: string
	isScheduled: boolean
	data?: {bytes: number; omittedChunks: number}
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
	state: 'running' | 'idle' | 'down'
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

type MigrationSize = {versions: number; bytes: number}

interface MigrationPass {
	number: number
	compared: MigrationSize
	changes: number
	failures: number
}

interface MigrationBucket {
	name: string
	total?: MigrationSize
	compared: MigrationSize
	copied: MigrationSize
	failures: number
	problem?: string
	omissions: {subject: string; reason: string}[]
}

/** The response of `GET /migration`. In the state `none`, nothing else counts. */
interface Migration {
	state: 'none' | 'starting' | 'running' | 'finishing' | 'cancelling' | 'finished' | 'cancelled'
	summary: string
	source: string
	isPaused: boolean
	waitingReason?: string
	bytesPerSecondLimit?: number
	total?: MigrationSize
	copied: MigrationSize
	rate: MigrationSize
	pass?: MigrationPass
	lastPass?: MigrationPass
	completeAsOfMilliseconds?: number
	failures: number
	buckets?: MigrationBucket[]
}

interface MigrationFailures {
	count: number
	failures: {bucket: string; key?: string; version?: string; reason: string}[]
}

type DeliveryCounts = Record<'backlog' | 'lagMilliseconds' | 'delivered' | 'failed' | 'gap', number>

interface DeliveryTarget {
	name: string
	state: string
	counts: DeliveryCounts
}

interface DeliveryQueue {
	bucket: string
	isBucketDeleted: boolean
	target: string
	destination?: string
	counts: DeliveryCounts
	scan?: string
	scannedVersions?: number
}

/** The response of `GET /notifications/status` and `GET /replication/status`. */
interface Delivery {
	targets: DeliveryTarget[]
	queues: DeliveryQueue[]
	problems: string[]
}
