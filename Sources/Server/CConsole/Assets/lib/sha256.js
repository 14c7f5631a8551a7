// SHA-256 (FIPS 180-4) and HMAC (RFC 2104). Browsers offer `crypto.subtle` only over HTTPS and on
// localhost, and the console also works over HTTP.

const BLOCK_BYTES = 64

/** @type {number[]} */
const PRIMES = []
for (let candidate = 2; PRIMES.length < 64; candidate += 1) {
	if (PRIMES.every(prime => candidate % prime !== 0)) PRIMES.push(candidate)
}

/**
 * The first 32 fractional bits of a root, in exact arithmetic.
 * @type {(prime: number, degree: bigint) => number}
 */
function rootBits(prime, degree) {
	const scaled = BigInt(prime) << (32n * degree)
	let root = 0n
	for (let bit = 1n << 36n; bit > 0n; bit >>= 1n) {
		if ((root | bit) ** degree <= scaled) root |= bit
	}
	return Number(BigInt.asIntN(32, root))
}

const INITIAL_STATE = PRIMES.slice(0, 8).map(prime => rootBits(prime, 2n))
const ROUND_CONSTANTS = PRIMES.map(prime => rootBits(prime, 3n))

/** @type {(word: number, bits: number) => number} */
const rotate = (word, bits) => (word >>> bits) | (word << (32 - bits))

/** @type {(data: string | Uint8Array) => Uint8Array} */
const toBytes = data => (typeof data === 'string' ? new TextEncoder().encode(data) : data)

/**
 * @param {Int32Array} state Updated in place.
 * @param {Int32Array} words The message schedule, of which the first 16 words are set.
 */
function compress(state, words) {
	for (let i = 16; i < 64; i += 1) {
		const [x, y] = [words[i - 15], words[i - 2]]
		const s0 = rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)
		const s1 = rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10)
		words[i] = words[i - 16] + s0 + words[i - 7] + s1
	}
	let [a, b, c, d, e, f, g, h] = state
	for (let i = 0; i < 64; i += 1) {
		const s1 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)
		const s0 = rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)
		const t1 = h + s1 + ((e & f) ^ (~e & g)) + ROUND_CONSTANTS[i] + words[i]
		const t2 = s0 + ((a & b) ^ (a & c) ^ (b & c))
		;[a, b, c, d, e, f, g, h] = [(t1 + t2) | 0, a, b, c, (d + t1) | 0, e, f, g]
	}
	;[a, b, c, d, e, f, g, h].forEach((word, i) => {
		state[i] += word
	})
}

/**
 * @param {string | Uint8Array} data A string is hashed as UTF-8.
 * @returns {Uint8Array}
 */
export function sha256(data) {
	const message = toBytes(data)
	const padded = new Uint8Array(Math.ceil((message.length + 9) / BLOCK_BYTES) * BLOCK_BYTES)
	const view = new DataView(padded.buffer)
	padded.set(message)
	padded[message.length] = 0x80
	view.setBigUint64(padded.length - 8, BigInt(message.length) * 8n)
	const state = Int32Array.from(INITIAL_STATE)
	const words = new Int32Array(64)
	for (let offset = 0; offset < padded.length; offset += BLOCK_BYTES) {
		for (let i = 0; i < 16; i += 1) words[i] = view.getInt32(offset + 4 * i)
		compress(state, words)
	}
	const digest = new DataView(new ArrayBuffer(32))
	for (const [i, word] of state.entries()) digest.setInt32(4 * i, word)
	return new Uint8Array(digest.buffer)
}

/** @type {(key: string | Uint8Array, data: string | Uint8Array) => Uint8Array} */
export function hmac(key, data) {
	const given = toBytes(key)
	const block = new Uint8Array(BLOCK_BYTES)
	block.set(given.length > BLOCK_BYTES ? sha256(given) : given)
	/** @type {(pad: number, tail: Uint8Array) => Uint8Array} */
	const pass = (pad, tail) => sha256(Uint8Array.from([...block.map(byte => byte ^ pad), ...tail]))
	return pass(0x5c, pass(0x36, toBytes(data)))
}

/** @type {(bytes: Uint8Array) => string} */
export function hex(bytes) {
	return Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('')
}
