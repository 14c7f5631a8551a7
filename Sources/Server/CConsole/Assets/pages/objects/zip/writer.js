// Writes a ZIP archive without compression, with ZIP64 fields where 32 or 16 bits are too few.
// The records are those of PKWARE's APPNOTE.TXT, section 4.3.

import {crc32, sum} from '../../../lib/index.js'

/** @typedef {[bytes: 1 | 2 | 4 | 8, value: number]} Field */
/** @typedef {Uint8Array<ArrayBuffer>} Bytes */
/** @typedef {{name: Bytes, size: number, modified: number, offset: number, crc: number}} Member */

const BUFFER_BYTES = 4 * 1024 ** 2
const MAX_16 = 0xffff
const MAX_32 = 0xffffffff
const VERSION = 20
const VERSION_ZIP64 = 45
const MADE_ON_UNIX = (3 << 8) | VERSION_ZIP64
const UTF8_NAMES = 1 << 11
const SLASH = 0x2f

/** @type {(...parts: (Field | Bytes)[]) => Bytes} Numbers are little-endian. */
function pack(...parts) {
	const bytes = new Uint8Array(
		sum(parts.map(part => (Array.isArray(part) ? part[0] : part.length)))
	)
	let at = 0
	for (const part of parts) {
		if (Array.isArray(part)) {
			for (let i = 0; i < part[0]; i += 1) bytes[at + i] = Math.floor(part[1] / 256 ** i) % 256
		} else bytes.set(part, at)
		at += Array.isArray(part) ? part[0] : part.length
	}
	return bytes
}

/** @type {(milliseconds: number) => Field[]} MS-DOS's local time and date, from 1980 to 2107. */
function dosTime(milliseconds) {
	const [first, last] = [new Date(1980, 0, 1).getTime(), new Date(2107, 11, 31).getTime()]
	const date = new Date(Math.min(Math.max(milliseconds || 0, first), last))
	return [
		[2, (date.getHours() << 11) | (date.getMinutes() << 5) | (date.getSeconds() >> 1)],
		[2, ((date.getFullYear() - 1980) << 9) | ((date.getMonth() + 1) << 5) | date.getDate()]
	]
}

/**
 * @param {Member} member
 * @param {number[]} wide The values of the ZIP64 field: both sizes, then any offset.
 * @returns {{shared: Bytes, extra: Bytes}} What the local and the central header have in common.
 */
function describe({name, size, modified, offset, crc}, wide) {
	const seconds = Math.min(Math.max(Math.floor(modified / 1000) || 0, 0), 2 ** 31 - 1)
	const time = pack([2, 0x5455], [2, 5], [1, 1], [4, seconds])
	const values = wide.map(value => pack([8, value]))
	const extra = wide.length > 0 ? pack([2, 1], [2, 8 * wide.length], ...values, time) : time
	const narrow = wide.length > 0 ? MAX_32 : size
	const shared = pack(
		[2, Math.max(size, offset) >= MAX_32 ? VERSION_ZIP64 : VERSION],
		[2, UTF8_NAMES],
		[2, 0],
		...dosTime(modified),
		[4, crc],
		[4, narrow],
		[4, narrow],
		[2, name.length],
		[2, extra.length]
	)
	return {shared, extra}
}

/** @type {(member: Member) => Bytes} */
function localHeader(member) {
	const {name, size} = member
	const {shared, extra} = describe(member, size >= MAX_32 ? [size, size] : [])
	return pack([4, 0x04034b50], shared, name, extra)
}

/** @type {(member: Member) => Bytes} */
function centralHeader(member) {
	const {name, size, offset} = member
	const isWide = Math.max(size, offset) >= MAX_32
	const {shared, extra} = describe(member, isWide ? [size, size, offset] : [])
	const attributes = name.at(-1) === SLASH ? 0o40755 * 2 ** 16 + 0x10 : 0o100644 * 2 ** 16
	return pack(
		[4, 0x02014b50],
		[2, MADE_ON_UNIX],
		shared,
		// No comment, the first disk, and binary content.
		new Uint8Array(6),
		[4, attributes],
		[4, isWide ? MAX_32 : offset],
		name,
		extra
	)
}

/** @type {(count: number, start: number, end: number) => Bytes} Of the central directory. */
function endRecords(count, start, end) {
	const size = end - start
	const last = pack(
		[4, 0x06054b50],
		[4, 0],
		[2, Math.min(count, MAX_16)],
		[2, Math.min(count, MAX_16)],
		[4, Math.min(size, MAX_32)],
		[4, Math.min(start, MAX_32)],
		[2, 0]
	)
	if (count < MAX_16 && end < MAX_32) return last
	const versions = pack([2, MADE_ON_UNIX], [2, VERSION_ZIP64])
	const extent = pack([8, count], [8, count], [8, size], [8, start])
	const locator = pack([4, 0x07064b50], [4, 0], [8, end], [4, 1])
	return pack([4, 0x06064b50], [8, 44], versions, [8, 0], extent, locator, last)
}

export class ZipWriter {
	/** @type {Member[]} */
	#members = []
	/** @type {Bytes[]} The bytes from `#flushed` to `#position`. */
	#buffer = []
	#flushed = 0
	#position = 0
	#sink

	/** @param {Pick<ZipSink, 'write'>} sink */
	constructor(sink) {
		this.#sink = sink
	}

	/**
	 * @param {string} path
	 * @param {{size: number, modified: number}} facts
	 * @param {AsyncIterable<Bytes> | Iterable<Bytes>} content
	 * @throws {Error} If the content does not have that size.
	 */
	async add(path, {size, modified}, content) {
		const name = new TextEncoder().encode(path)
		const member = {name, size, modified, offset: this.#position, crc: 0}
		const header = localHeader(member)
		await this.#append(header)
		let written = 0
		for await (const chunk of content) {
			written += chunk.length
			if (written > size) break
			member.crc = crc32(chunk, member.crc)
			await this.#append(chunk)
		}
		if (written !== size) throw new Error('Its content does not have the size that was listed.')
		// The checksum goes into the header: some readers refuse one that follows uncompressed data.
		header.set(localHeader(member))
		if (member.offset < this.#flushed) await this.#sink.write(member.offset, new Blob([header]))
		this.#members.push(member)
	}

	async finish() {
		const start = this.#position
		for (const member of this.#members) await this.#append(centralHeader(member))
		await this.#append(endRecords(this.#members.length, start, this.#position))
		await this.#flush()
	}

	/** @param {Bytes} bytes */
	async #append(bytes) {
		this.#buffer.push(bytes)
		this.#position += bytes.length
		if (this.#position - this.#flushed >= BUFFER_BYTES) await this.#flush()
	}

	async #flush() {
		await this.#sink.write(this.#flushed, new Blob(this.#buffer))
		this.#buffer = []
		this.#flushed = this.#position
	}
}
