// Times to the second, since a minute is too coarse to tell an accident from the work before it.

import {h} from '../../lib/index.js'

const FORMAT = new Intl.DateTimeFormat(undefined, {dateStyle: 'medium', timeStyle: 'medium'})

/** @type {(milliseconds: number) => string} In the browser's locale and time zone. */
export const preciseTime = milliseconds => FORMAT.format(milliseconds)

/** @type {(milliseconds: number) => string} */
export const rfc3339 = milliseconds => new Date(milliseconds).toISOString()

/** @type {(milliseconds: number) => HTMLInputElement} In the browser's time zone. */
export function timeInput(milliseconds) {
	const offset = new Date(milliseconds).getTimezoneOffset() * 60_000
	const value = rfc3339(milliseconds - offset).slice(0, 19)
	return h('input', {
		type: 'datetime-local',
		step: 1,
		max: '9999-01-01T00:00',
		required: true,
		value
	})
}

/** @type {(input: HTMLInputElement) => string} */
export const timeOf = input => rfc3339(new Date(input.value).getTime())
