// The shared types of Assets/pages/buckets. Only the type checker reads this file.

type Exposure = 'private' | 'public' | 'blocked'

interface RuleEditor {
	fields: Child
	/** Throws an `InputError` for values that make no rule. */
	write: () => import('../Assets/lib/xml.js').Xml
	errorAt?: HTMLElement
}

interface RuleKind {
	heading: {title: string; subtitle: string}
	empty: [icon: string, title: string, text: string]
	resource: string
	root: string
	/** The name of a rule's element. */
	rule: string
	/** The elements that `describe` covers. */
	known: string[]
	describe: (rule: Element) => Child[]
	editor: (rule: Element | undefined, otherIds: string[]) => RuleEditor
}

/** A bucket, while its page is open. */
type BucketVisit = {bucket: string; signal: AbortSignal}

/** With the key's permitted actions. */
type Scope = BucketVisit & {may: Record<string, boolean>}

type Usage = {
	name: string
	owner: string
	createdMilliseconds: number
	objects: number
	bytes: number
	noncurrentVersions: number
	noncurrentBytes: number
	deleteMarkers: number
	uploads: number
	uploadBytes: number
	versioning?: string
	hasObjectLock: boolean
	quota: {bytes?: number; objects?: number}
	isCounting: boolean
}
