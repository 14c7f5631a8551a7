// The shared types of Assets/pages/access. Only the type checker reads this file.

interface Visit {
	parts: string[]
	query: URLSearchParams
	signal: AbortSignal
	view: TableView
	reload: () => Promise<void>
}

interface Section {
	label: string
	subtitle: string
	/** The action without which the section is hidden. */
	needs?: string
	createLabel?: string
	create?: (visit: Visit) => Promise<unknown>
	/** By default, only an administrator may. */
	mayCreate?: (visit: Visit) => boolean
	list: (visit: Visit) => Promise<Child>
}

type Key = {
	id: string
	label: string
	user?: string
	iamUser?: string
	isUserDisabled?: boolean
	hasPolicy?: boolean
	isEnabled: boolean
	isExpired?: boolean
	createdMilliseconds: number
	expiresMilliseconds?: number
	lastUsedMilliseconds?: number
}

type Token = {
	id: string
	role: string
	label: string
	createdMilliseconds: number
	expiresMilliseconds: number
	state: string
}

type User = {
	name: string
	email?: string
	isEnabled: boolean
	createdMilliseconds?: number
	accountId?: string
	limits?: {bytes?: number; requestsPerSecond?: number; bytesPerSecond?: number}
	keyCount: number
	bucketCount: number
}

/** A key or an account, with the question that precedes disabling it. */
type Switchable = {name: string; path: string; isEnabled: boolean} & Omit<Confirmation, 'action'>
