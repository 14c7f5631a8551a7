// The colour theme: the only thing that the console keeps in persistent storage.

import {group} from './dom.js'
import {iconButton} from './ui/controls.js'

const STORAGE_KEY = 'dstorage.theme'
const THEMES = [
	{name: 'system', label: 'System theme', icon: 'monitor'},
	{name: 'light', label: 'Light theme', icon: 'sun'},
	{name: 'dark', label: 'Dark theme', icon: 'moon'}
]

/**
 * Applies a theme and remembers it, or applies the remembered one.
 * @param {string} [chosen]
 */
export function applyTheme(chosen) {
	let name = chosen
	try {
		if (chosen) localStorage.setItem(STORAGE_KEY, chosen)
		else name = localStorage.getItem(STORAGE_KEY) ?? undefined
	} catch (error) {
		console.warn('The theme cannot be remembered.', error)
	}
	document.documentElement.dataset.theme = name ?? 'system'
}

/** One toggle button for each theme. */
export function themeButtons() {
	const mark = () => {
		const current = document.documentElement.dataset.theme
		for (const [i, {name}] of THEMES.entries()) {
			buttons[i].setAttribute('aria-pressed', String(name === current))
		}
	}
	const buttons = THEMES.map(({name, label, icon}) => {
		const onclick = () => {
			applyTheme(name)
			mark()
		}
		return iconButton(label, icon, {small: true, onclick})
	})
	mark()
	return group('segmented', 'Theme', buttons)
}
