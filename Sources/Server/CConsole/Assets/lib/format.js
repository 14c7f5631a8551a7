// Numbers and times as people read them.

import {serverNow} from './session.js'

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB']
/** @type {[string, number][]} */
const TIME_UNITS = [
	['d', 86400],
	['h', 3600],
	['min', 60],
	['s', 1]
]
const COUNT = new Intl.NumberFormat('en-US', {maximumFractionDigits: 0})
const DATE_TIME = new Intl.DateTimeFormat(undefined, {dateStyle: 'medium', timeStyle: 'short'})

/** @type {(numbers: number[]) => number} */
export const sum = numbers => numbers.reduce((total, number) => total + number, 0)

/** @type {(size: number) => string} Such as `1.5 GiB`. */
export function bytes(size) {
	let value = size
	let unit = 0
	for (; value >= 1023.5 && unit < BYTE_UNITS.length - 1; unit += 1) value /= 1024
	return `${Number(value.toFixed(unit === 0 || value >= 100 ? 0 : 1))} ${BYTE_UNITS[unit]}`
}

/** @type {(number: number) => string} Such as `1,200`. */
export function count(number) {
	return COUNT.format(number)
}

/** @type {(number: number, one: string, many?: string) => string} Such as `1 node` or `2 nodes`. */
export function plural(number, one, many = `${one}s`) {
	return `${count(number)} ${number === 1 ? one : many}`
}

/** @type {(seconds: number) => string} The two largest units, such as `2 h 5 min`. */
export function duration(seconds) {
	const total = Math.max(0, Math.round(seconds))
	const index = TIME_UNITS.findIndex(([, size]) => total >= size)
	if (index < 0) return '0 s'
	const [name, size] = TIME_UNITS[index]
	const [nextName, nextSize] = TIME_UNITS[index + 1] ?? ['', Infinity]
	const rest = Math.floor((total % size) / nextSize)
	return `${count(Math.floor(total / size))} ${name}${rest > 0 ? ` ${rest} ${nextName}` : ''}`
}

/**
 * @param {number} milliseconds Since 1970.
 * @returns {string} In the browser's locale and time zone.
 */
export function dateTime(milliseconds) {
	return Number.isNaN(new Date(milliseconds).getTime()) ? '—' : DATE_TIME.format(milliseconds)
}

/**
 * @param {number} milliseconds Since 1970, by the cluster's clock.
 * @returns {string} Such as `just now`, `5 min ago` or `in 3 d`.
 */
export function ago(milliseconds) {
	const seconds = (serverNow() - milliseconds) / 1000
	const distance = Math.abs(seconds)
	if (distance < 10) return 'just now'
	const [name, size] = TIME_UNITS.find(([, unit]) => distance >= unit) ?? ['s', 1]
	const text = `${count(distance / size)} ${name}`
	return seconds > 0 ? `${text} ago` : `in ${text}`
}
