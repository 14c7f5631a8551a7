// Turns keys into paths that are safe to extract: inside the target folder, and each one different.

import {fileName} from '../paths.js'

/** File systems allow 255 bytes. The rest is for a number that makes a name unique. */
const NAME_BYTES_MAX = 255
const NUMBER_BYTES = 10
const encoder = new TextEncoder()

/** @type {(name: string) => [stem: string, extension: string]} */
function splitName(name) {
	const extension = /(?<=.)\.[a-z\d]{1,10}$/i.exec(name)?.[0] ?? ''
	return [name.slice(0, name.length - extension.length), extension]
}

/** @type {(name: string, suffix: string) => string} The suffix goes before the extension. */
function fitted(name, suffix) {
	const [stem, extension] = splitName(name)
	const whole = stem + suffix + extension
	if (encoder.encode(whole).length <= NAME_BYTES_MAX) return whole
	const room = new Uint8Array(NAME_BYTES_MAX - NUMBER_BYTES - extension.length)
	return stem.slice(0, encoder.encodeInto(stem, room).read) + suffix + extension
}

/** @type {(name: string) => string} Windows drops trailing dots and spaces, and knows drives. */
function safeName(name) {
	if (/^[. ]*$/.test(name)) return '_'.repeat(Math.min(name.length, NAME_BYTES_MAX) || 1)
	return fitted(fileName(name).replace(/^([a-z]):/i, '$1_'), '')
}

/** @type {(name: string) => string} Equal for names that macOS or Windows cannot tell apart. */
const identity = name =>
	name
		.normalize('NFC')
		.toLowerCase()
		.replace(/[. ]+$/, '')

/** The names within one folder of the archive. */
class Directory {
	/** @type {Map<string, Directory>} By their names in the keys. */
	folders = new Map()
	/** @type {Map<string, number>} The last number that was tried, by identity. */
	#taken = new Map()

	/** @param {string} path */
	constructor(path) {
		this.path = path
	}

	/** @type {(name: string) => string} The path of a new file or folder. */
	claim(name) {
		const safe = safeName(name)
		let [unique, number] = [safe, this.#taken.get(identity(safe)) ?? 1]
		while (this.#taken.has(identity(unique))) {
			number += 1
			unique = fitted(safe, ` (${number})`)
		}
		this.#taken.set(identity(unique), 1).set(identity(safe), number)
		return this.path + unique
	}

	/** @type {(name: string) => Directory} */
	folder(name) {
		const folder = this.folders.get(name) ?? new Directory(`${this.claim(name)}/`)
		this.folders.set(name, folder)
		return folder
	}
}

/**
 * @param {Entry[]} entries Objects with different keys.
 * @param {string} base The prefix that their paths omit.
 * @returns {ZipMember[]} An empty object whose key ends with a slash becomes a folder.
 */
export function zipMembers(entries, base) {
	const root = new Directory('')
	/** @type {(entry: Entry) => ZipMember} */
	const place = entry => {
		const original = entry.key.slice(base.length)
		const names = original.split('/')
		const last = names.pop() ?? ''
		const folder = names.reduce((parent, name) => parent.folder(name), root)
		const path = last === '' && entry.size === 0 ? folder.path : folder.claim(last)
		return {entry, path, isRenamed: path !== original}
	}
	/** @type {(entry: Entry) => boolean} */
	const isSafe = ({key}) =>
		key
			.slice(base.length)
			.split('/')
			.every(name => safeName(name) === name)
	// Keys that need no change choose first, so that they keep their names.
	const ordered = [...entries.filter(isSafe), ...entries.filter(entry => !isSafe(entry))]
	return ordered.map(place).filter(({path}) => path !== '')
}
