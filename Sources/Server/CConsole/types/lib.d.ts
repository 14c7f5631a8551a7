// The shared types of Assets/lib. Only the type checker reads this file.

interface S3Request {
	/** GET by default. */
	method?: string
	bucket?: string
	key?: string
	/** A sub-resource has an empty value, as in `{versioning: ''}`. */
	query?: Query
	headers?: Record<string, string>
	body?: string | Blob
	signal?: AbortSignal
	/** Milliseconds without progress after which the request fails. */
	timeout?: number
}

type AdminOptions = {body?: unknown; query?: Query; signal?: AbortSignal; timeout?: number}

type Child = Node | string | number | null | undefined | false | ChildList

type ChildList = Child[]

/** Kept by the caller across reloads. */
type TableView = {filter: string; page: number}

type Check = {action: string; key?: string; versionId?: string; query?: string; headers?: object}

interface Route {
	/** The decoded path segments; the first is the area. */
	parts: string[]
	query: URLSearchParams
	/** Aborted when the page is left. */
	signal: AbortSignal
}

/** The response of `GET /permissions`. */
interface Caller {
	account: string
	isRoot: boolean
	/** Of an IAM principal. */
	name?: string
	actions: string[]
}

/** In the response of `POST /-/sso/finish`. */
interface SsoCredentials {
	account: string
	accessKey: string
	name: string
	secretKey: string
	sessionToken: string
	expires: string
}

interface Session {
	accessKey: string
	/** Of temporary credentials. */
	token?: string
	/** Whether it began at an OIDC provider. */
	isSso?: boolean
	/** What that provider calls the user. */
	name?: string
	/** Whether the key could read the cluster's status. It decides while `caller` is unknown. */
	isAdmin: boolean
	caller?: Caller
	/** Milliseconds since 1970, by this browser's clock. */
	expires: number
	region: string
	/** The gateway's clock minus this browser's, in milliseconds. */
	clockOffset: number
	/** By SigV4 date and service, such as `20260131/s3`. */
	signingKeys: Record<string, number[]>
}

/** Null values are omitted. */
type Query = Record<string, string | number | null | undefined>

interface ButtonOptions {
	kind?: 'primary' | 'danger' | 'ghost'
	icon?: string
	/** The label becomes the tooltip and the accessible name. */
	iconOnly?: boolean
	small?: boolean
	disabled?: boolean
	/** An accessible name that says more than the label: "Delete photos". */
	name?: string
	type?: 'button' | 'submit'
	/** If async, the button is busy meanwhile. An error is reported. */
	onclick?: (event: MouseEvent) => unknown
}

interface FormOptions {
	/** The label of the submit button. */
	submit: string
	/** What it throws is shown in the form. */
	onsubmit: () => unknown
	/** The control at which a refused value is reported. Denials and outages are shown above the buttons. */
	errorAt?: HTMLElement
	danger?: boolean
	/** Shows the values, without the submit button. */
	readOnly?: boolean
	/** Further buttons. */
	actions?: Child
}

type Tone = 'ok' | 'warn' | 'danger' | 'info' | 'neutral'

/**
 * An empty label marks the column of a row's actions. A numeric column is aligned right and not
 * wrapped; a secondary one is hidden on phones.
 */
type Column<Row> = [
	label: Child,
	cell: (row: Row) => Child,
	kind?: 'numeric' | 'secondary' | 'numeric secondary'
]

interface Limits {
	signal?: AbortSignal
	/** Milliseconds to wait for the response, and for each part of its body. */
	timeout?: number
}

interface SignedRequest {
	url: string
	headers: Record<string, string>
}

interface UnsignedRequest {
	method: string
	path: string
	query: Query
	headers: Record<string, string>
	payloadHash: string
	service?: string
}

interface Confirmation {
	title: Child
	text: Child
	submit: string
	typed?: string
	danger?: boolean
	action: () => unknown
}

interface PageHeading {
	title: Child
	subtitle?: Child
	crumbs?: {label: Child; href?: string}[]
	actions?: Child
}

interface CardHeading {
	title?: Child
	subtitle?: Child
	actions?: Child
}

interface TableOptions<Row> {
	caption: string
	columns: Column<Row>[]
	rows: Row[]
}

type XmlContent =
	| import('../Assets/lib/xml.js').Xml
	| string
	| number
	| null
	| undefined
	| false
	| XmlContent[]

type Strings = Record<string, string>

/** Loads a view again. */
type Reload = () => Promise<void>

type Task = () => Promise<unknown>
