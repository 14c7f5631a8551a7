// The shared types of Assets/pages/iam. Only the type checker reads this file.

/** Parsed from a response, without a schema. */
// biome-ignore lint/suspicious/noExplicitAny: each action of the IAM API has its own fields.
type Untyped = any

/** Parameters or results of the IAM API, by AWS's names. */
type Fields = Record<string, Untyped>

/** The label, control and hint of each value that a dialog asks for. */
type Questions = Record<
	string,
	[string, HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement, Child?]
>

type EntityType = 'User' | 'Group' | 'Role' | 'Policy' | 'OpenIDConnectProvider'

/** With the other fields of GetAccountAuthorizationDetails. */
type Entity = Fields & {id: string; name: string}

interface EntityKind {
	type: EntityType
	noun: string
	label: string
	subtitle: string
	/** The parameters of its Create action. */
	questions: () => Questions
	cards: (page: EntityPage) => Promise<Child>
}

interface EntityPage {
	visit: Visit
	type: EntityType
	entity: Entity
	mayChange: boolean
	/** Sends an action with the parameter that names the entity. */
	call: (action: string, parameters?: Fields) => Promise<Fields>
}

/** A card that lists things which an entity has. */
interface Collection {
	title: string
	noun: string
	rows: Untyped[] | undefined
	name: (row: Untyped) => string
	detail?: (row: Untyped) => Child
	/** Further buttons of a row. */
	actions?: (row: Untyped) => Child
	/** Gets the title for its dialog. */
	add: (title: string) => unknown
	remove: (row: Untyped) => unknown
}
