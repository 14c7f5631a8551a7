// Accounts, access keys, join tokens and the explanation of decisions.

import {explain} from './explain.js'
import {keys} from './keys.js'
import {renderSections} from './sections.js'
import {tokens} from './tokens.js'
import {users} from './users.js'

/** @type {(main: HTMLElement, route: Route) => void} */
export const render = (main, route) =>
	renderSections(main, route, 'Access', {users, keys, tokens, explain})
