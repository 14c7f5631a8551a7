// Where an archive goes: into the browser's memory, or straight into a file that the user chooses.

import {h} from '../../../lib/index.js'

export const MEMORY_BYTES_MAX = 512 * 1024 ** 2
/** The browser needs the URL only until it has started the download. */
const URL_MILLISECONDS = 60_000

/** @type {(name: string) => ZipSink} */
export function memorySink(name) {
	let file = new Blob()
	return {
		write: async (position, data) => {
			file = new Blob([file.slice(0, position), data, file.slice(position + data.size)])
		},
		close: async () => {
			// A Blob for which the browser had no space fails only when it is read.
			await file
				.slice(-1)
				.arrayBuffer()
				.catch(cause => {
					throw new Error('The browser has too little memory. Download fewer objects.', {cause})
				})
			const href = URL.createObjectURL(new Blob([file], {type: 'application/zip'}))
			h('a', {href, download: name}).click()
			setTimeout(() => URL.revokeObjectURL(href), URL_MILLISECONDS)
		},
		abort: async () => {
			file = new Blob()
		}
	}
}

/** Only Chromium-based browsers can, and only over HTTPS or on localhost. */
export const canWriteFiles = () => typeof Reflect.get(window, 'showSaveFilePicker') === 'function'

/**
 * The browser writes to a temporary file, which replaces the chosen one on `close`.
 * @type {(name: string) => Promise<ZipSink>}
 * @throws {DOMException} An `AbortError` if the user chooses no file.
 */
export async function fileSink(name) {
	/** @type {FileSystemFileHandle} */
	const handle = await Reflect.get(window, 'showSaveFilePicker')({suggestedName: name})
	const stream = await handle.createWritable()
	return {
		write: (position, data) => stream.write({type: 'write', position, data}),
		close: () => stream.close(),
		abort: () => stream.abort()
	}
}
