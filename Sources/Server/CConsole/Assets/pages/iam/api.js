// The IAM Query API, in the account that the page's address names.

import {
	canonicalQuery,
	hex,
	parseXml,
	readText,
	sendSigned,
	session,
	sha256,
	signHeaders,
	textOf
} from '../../lib/index.js'

const PAGES_MAX = 100
export const BUILT_IN = 'arn:aws:iam::aws:'
export const PROVIDER = 'OpenIDConnectProvider'

/** @type {(element: Element) => any} An empty text or list is undefined. */
function plain(element) {
	const inner = [...element.children]
	if (inner.length === 0) return textOf(element) || undefined
	if (inner[0].localName === 'member') return inner.map(plain)
	return Object.fromEntries(inner.map(child => [child.localName, plain(child)]))
}

/** @type {(visit: Visit, action: string, parameters?: Fields) => Promise<Fields>} */
export async function iam({query, signal}, Action, parameters) {
	const Account = query.get('account')
	const body = canonicalQuery({Action, Version: '2010-05-08', Account, ...parameters})
	const headers = {'content-type': 'application/x-www-form-urlencoded'}
	const request = {method: 'POST', path: '/', query: {}, headers, body, signal, service: 'iam'}
	const signed = signHeaders(session(), {...request, payloadHash: hex(sha256(body))})
	const text = await readText(await sendSigned(signed, request))
	return plain(parseXml(text))[`${Action}Result`] ?? {}
}

/** @type {(visit: Visit, type: EntityType) => Promise<Entity[]>} */
export async function entities(visit, type) {
	/** @type {Record<string, string[]>} */
	const lists = {
		Policy: ['ListPolicies', 'Policies'],
		[PROVIDER]: [`List${PROVIDER}s`, `${PROVIDER}List`]
	}
	const [action, list] = lists[type] ?? ['GetAccountAuthorizationDetails', `${type}DetailList`]
	/** @type {Fields} */
	const parameters =
		type === PROVIDER ? {} : {MaxItems: 1000, 'Filter.member.1': lists[type] ? null : type}
	const found = []
	for (let page = 0; page < PAGES_MAX; page += 1) {
		const result = await iam(visit, action, parameters)
		for (const one of result[list] ?? []) {
			const name = one[`${type}Name`] ?? one.Arn.replace(/.*?\//, '')
			found.push({...one, name, id: one[`${type}Id`] ?? name})
		}
		if (!result.Marker) return found
		parameters.Marker = result.Marker
	}
	throw new Error(`The list has more than ${PAGES_MAX} pages. Use "dstnode iam".`)
}
