// CRC-32 (IEEE 802.3), for S3's `x-amz-checksum-crc32`. Four bytes a step, as uploads are large.

const TABLE = new Int32Array(4 * 256)
for (let byte = 0; byte < 256; byte += 1) {
	let value = byte
	for (let bit = 0; bit < 8; bit += 1) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1
	TABLE[byte] = value
}
for (let i = 256; i < TABLE.length; i += 1) {
	TABLE[i] = (TABLE[i - 256] >>> 8) ^ TABLE[TABLE[i - 256] & 0xff]
}

/**
 * @param {Uint8Array} bytes
 * @param {number} [previous] The checksum of the bytes before these.
 * @returns {number}
 */
export function crc32(bytes, previous = 0) {
	let crc = ~previous
	let i = 0
	for (; i + 4 <= bytes.length; i += 4) {
		crc ^= bytes[i] | (bytes[i + 1] << 8) | (bytes[i + 2] << 16) | (bytes[i + 3] << 24)
		crc =
			TABLE[768 + (crc & 0xff)] ^
			TABLE[512 + ((crc >>> 8) & 0xff)] ^
			TABLE[256 + ((crc >>> 16) & 0xff)] ^
			TABLE[crc >>> 24]
	}
	for (; i < bytes.length; i += 1) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[i]) & 0xff]
	return ~crc >>> 0
}

/** @type {(value: number) => string} The checksum as S3's headers and documents carry it. */
export function crc32Base64(value) {
	return btoa(String.fromCharCode(...[24, 16, 8, 0].map(shift => (value >>> shift) & 0xff)))
}
