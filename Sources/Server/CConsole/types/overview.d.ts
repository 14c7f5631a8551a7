// The shared types of Assets/pages/overview. Only the type checker reads this file.

type Sample = {time: number; values: Rates}

interface ChartOptions {
	title: string
	/** `name` is a key of the values. */
	series: {name: string; label: string; tone: string}[]
	format: (value: number) => string
	/** The scale's top is a round multiple of a power of this: 10 or 1024. */
	base: number
}

type Work = {chunks: number; bytes: number}

/** Totals since a gateway's process started. */
interface Counters {
	id: string
	startedMilliseconds: number
	uptimeMilliseconds: number
	requests: number
	clientErrors: number
	serverErrors: number
	receivedBytes: number
	sentBytes: number
	/** One for each bound, then one for slower requests. */
	latencyCounts: number[]
}

type Traffic = {latencyBoundsMilliseconds: number[]; gateways: Counters[]; missing: string[]}

type Rates = Record<string, number | undefined>

/** The response of `GET /status`, as far as it is shown. */
interface Status {
	name: string
	replicationFactor: number
	health: {isHealthy: boolean; problems: StatusProblem[]}
	summary: {machines: Machine[]; problems: StatusProblem[]; service?: string}
	nodes: ClusterNode[]
	usage?: {objects: number; bytes: number}
	space?: {usedBytes: number; freeBytes: number; usableBytes: number}
	failuresTolerated?: {coordinators?: number; storageNodes?: number}
	mayFail?: {chunks: FailureDomains; overall: FailureDomains}
	erasure?: {profile: string; bucketOverrides: Record<string, number>; fallbackProfiles: string[]}
	conversion?: {
		state: string
		reason?: string
		remainingBytes: number
		convertedBytes: number
		skippedObjects: number
	}
	backup?: {ageSeconds?: number; lastGood?: {bytes: number; data?: object}; problems: string[]}
	undo?: {versions: number; bytes: number; completeSinceMilliseconds?: number; isShortened: boolean}
	migration?: Migration
	targets?: DeliveryTarget[]
	isStale?: boolean
}

type StatusProblem = {text: string; remedy?: string}

interface Machine {
	name: string
	zone: string
	address: string
	state: string
	membership: string
	roles: string[]
	nodes: string[]
}

/** A machine in the shape of a node, with the entries of its DATA_PATHS. */
type MachineView = {row: ClusterNode; disks: ClusterNode[]}

interface FailureDomains {
	disks: number
	machines: number
	zones: number
}

interface ClusterNode {
	id: string
	label: string
	role: string
	address: string
	zone: string
	machine?: string
	disk?: string
	version: string
	state: string
	membership: string
	capacityBytes: number
	freeBytes: number
	partitions: number
	problems: string[]
	isLowOnSpace?: boolean
}

interface Summary {
	state: string
	tone: Tone
	lines: (string | false)[]
	percent?: number
}

interface Repair {
	isFinished: boolean
	left: Work
	lastCopies: Work
	bytesPerSecond: number
	estimatedSeconds?: number
	blockers: string[]
	unknown: string[]
}
