// Starts the console: the sign-in screen, or the navigation and the page of the current route.

import {
	ApiError,
	applyTheme,
	can,
	checkExpiry,
	closeDialogs,
	currentRoute,
	dateTime,
	deniedNote,
	div,
	emptyState,
	endSession,
	errorState,
	h,
	icon,
	iconButton,
	isAbort,
	link,
	loadingState,
	muted,
	pageHeader,
	readCaller,
	replace,
	reportError,
	sessionSignal,
	span,
	startSession,
	storedSession,
	themeButtons,
	toasts,
	userText
} from './lib/index.js'
import {signInScreen} from './pages/sign-in/index.js'

/** @typedef {{render: (main: HTMLElement, route: Route) => unknown}} Page */

const AREAS = [
	{name: 'overview', label: 'Overview', icon: 'overview', needs: ['admin:GetStatus']},
	{name: 'buckets', label: 'Buckets', icon: 'bucket'},
	{
		name: 'access',
		label: 'Access',
		icon: 'access',
		needs: ['admin:ListIdentities', 'admin:ListJoinTokens', 'admin:ExplainPolicy']
	},
	{
		name: 'iam',
		label: 'IAM',
		icon: 'user',
		needs: ['admin:ListIdentities', 'iam:GetAccountAuthorizationDetails']
	},
	{name: 'operations', label: 'Operations', icon: 'operations', needs: ['admin:GetStatus']}
]
const EXPIRY_CHECK_MILLISECONDS = 5000
const IMPORT_MILLISECONDS = 45_000

const shownAreas = () => AREAS.filter(({needs}) => needs?.some(action => can(action)) ?? true)

/**
 * @param {string} name A folder of `pages`.
 * @returns {Promise<Page>}
 */
function importPage(name) {
	return new Promise((resolve, reject) => {
		const fail = (/** @type {unknown} */ cause) => {
			const error = new ApiError(
				0,
				'NetworkError',
				'The page could not be loaded from the gateway.'
			)
			reject(Object.assign(error, {cause}))
		}
		setTimeout(fail, IMPORT_MILLISECONDS)
		import(`./pages/${name}/index.js`).then(resolve, fail)
	})
}

/** @type {(route: Route) => string} The folder of `pages` for a route below `#/buckets`. */
function bucketPage({parts: [, bucket, section], query}) {
	if ((bucket ? section : query.get('show')) === 'deleted') return 'undo'
	return bucket && section !== 'settings' ? 'objects' : 'buckets'
}

/**
 * @param {HTMLElement} page
 * @param {Route | null} route
 */
async function renderPage(page, route) {
	const area = AREAS.find(({name}) => name === route?.parts[0])
	const home = shownAreas()[0]
	const action = h('a', {class: 'button', href: link([home.name])}, `Go to ${home.label}`)
	if (!route || !area) {
		const text = 'The console has no page at this address.'
		const state = emptyState('search', 'Page not found', text, action)
		replace(page, pageHeader({title: 'Not found'}), state)
	} else if (!shownAreas().includes(area)) {
		const text = `Ask an administrator for ${area.needs?.join(' or ')}.`
		const state = emptyState('lock', 'This page needs further rights', text, action)
		replace(page, pageHeader({title: area.label}), state)
	} else {
		replace(page, loadingState())
		const {render} = await importPage(area.name === 'buckets' ? bucketPage(route) : area.name)
		if (route.signal.aborted) return
		const loading = page.firstChild
		await render(page, route)
		loading?.remove()
	}
}

/** @type {(session: Session, links: HTMLElement[]) => HTMLElement} */
function sidebar(session, links) {
	const {caller} = session
	const signOut = () => {
		endSession('signed-out')
		history.replaceState(null, '', location.pathname)
	}
	return h(
		'header',
		{class: 'sidebar'},
		h('a', {class: 'line brand', href: '#/'}, span('logo', icon('logo')), 'dstorage'),
		h('nav', {class: 'areas', 'aria-label': 'Main'}, links),
		themeButtons(),
		div(
			'line account',
			h(
				'div',
				{class: 'account-text', title: `Signed in until ${dateTime(session.expires)}`},
				muted(
					'span',
					caller?.isRoot ? 'Root key' : caller ? `Account ${caller.account}` : 'Access key'
				),
				userText(session.name ?? caller?.name ?? session.accessKey)
			),
			iconButton('Sign out', 'sign-out', {onclick: signOut})
		)
	)
}

/** @param {Session} session */
async function showConsole(session) {
	startSession(session)
	const signedIn = sessionSignal()
	let visit = new AbortController()
	signedIn.addEventListener('abort', () => {
		visit.abort()
		closeDialogs()
		const ending = signedIn.reason.message
		showSignIn(session.isSso && ending !== 'expired' ? `sso-${ending}` : ending)
	})
	await readCaller()
	if (signedIn.aborted) return
	const areas = shownAreas()
	const links = areas.map(area => h('a', {href: link([area.name])}, icon(area.icon), area.label))
	const main = h('main', {tabindex: -1})

	const showRoute = () => {
		visit.abort()
		visit = new AbortController()
		const {signal} = visit
		closeDialogs()
		if (/^#?\/?$/.test(location.hash)) history.replaceState(null, '', link([areas[0].name]))
		const route = currentRoute(signal)
		for (const [i, {name}] of areas.entries()) {
			links[i].setAttribute('aria-current', name === route?.parts[0] ? 'page' : 'false')
		}
		// Each visit has its own element, so a late response cannot draw into the next page.
		const page = div('stack page')
		replace(deniedNote)
		main.replaceChildren(page, deniedNote)
		main.focus({preventScroll: true})
		window.scrollTo(0, 0)
		renderPage(page, route).catch(error => {
			if (signal.aborted) return
			console.error(error)
			replace(
				page,
				pageHeader({title: 'Error'}),
				errorState(error, () => location.reload())
			)
		})
	}

	const skip = h('button', {class: 'button skip', onclick: () => main.focus()}, 'Skip to content')
	replace(toasts)
	replace(document.body, div('shell', skip, sidebar(session, links), main), toasts)
	window.addEventListener('hashchange', showRoute, {signal: signedIn})
	showRoute()
}

/** @param {string} [ending] Why the previous sign-in ended. */
function showSignIn(ending) {
	replace(document.body, signInScreen(ending, showConsole))
	document.querySelector('input')?.focus()
}

applyTheme()
window.addEventListener('unhandledrejection', event => {
	// Leaving a page cancels its requests, which is not an error.
	if (isAbort(event.reason)) event.preventDefault()
	else reportError(event.reason)
})
// A timer for the expiry itself would be late after the computer has slept.
setInterval(checkExpiry, EXPIRY_CHECK_MILLISECONDS)
const stored = storedSession()
if (stored) void showConsole(stored)
else showSignIn()
