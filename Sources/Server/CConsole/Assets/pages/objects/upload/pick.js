// Takes files and folders from the file chooser and from drag and drop.

import {button, h, icon, p, reportError, strong, userText} from '../../../lib/index.js'
import {enqueue, FILES_MAX, tooManyFiles} from './queue.js'

/** @type {(folder: Folder) => HTMLElement[]} */
export function uploadButtons(folder) {
	/** @type {(label: string, isFolder: boolean) => HTMLElement[]} */
	const chooser = (label, isFolder) => {
		const input = h('input', {
			type: 'file',
			hidden: true,
			multiple: true,
			webkitdirectory: isFolder
		})
		input.addEventListener('change', () => {
			const sources = [...(input.files ?? [])].map(file => ({
				path: file.webkitRelativePath || file.name,
				file
			}))
			input.value = ''
			try {
				enqueue(folder, sources)
			} catch (error) {
				reportError(error)
			}
		})
		const look = isFolder
			? {icon: 'folder'}
			: {icon: 'upload', kind: /** @type {const} */ ('primary')}
		return [input, button(label, {...look, onclick: () => input.click()})]
	}
	return [...chooser('Upload folder', true), ...chooser('Upload files', false)]
}

/**
 * @param {FileSystemEntry} entry
 * @param {string} parent
 * @param {UploadSource[]} sources Receives the entry's files.
 */
async function collect(entry, parent, sources) {
	if (sources.length >= FILES_MAX) throw tooManyFiles()
	const path = parent + entry.name
	/** @type {<T>(read: (resolve: (value: T) => void, reject: () => void) => void) => Promise<T>} */
	const readWith = read =>
		new Promise((resolve, reject) => {
			read(resolve, () =>
				reject(
					new Error(`“${path}” cannot be read, so nothing was uploaded. Check its permissions.`)
				)
			)
		})
	if (entry.isFile) {
		const source = /** @type {FileSystemFileEntry} */ (entry)
		sources.push({path, file: await readWith((resolve, reject) => source.file(resolve, reject))})
		return
	}
	const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader()
	/** @type {() => Promise<FileSystemEntry[]>} A reader returns a folder in batches. */
	const nextBatch = () => readWith((resolve, reject) => reader.readEntries(resolve, reject))
	let batch = await nextBatch()
	if (batch.length === 0) sources.push({path: `${path}/`, file: new Blob()})
	for (; batch.length > 0; batch = await nextBatch()) {
		for (const child of batch) await collect(child, `${path}/`, sources)
	}
}

/**
 * @param {Folder} folder
 * @param {DataTransfer} data
 */
async function uploadDropped(folder, data) {
	// The items are gone once the event has returned.
	const items = [...data.items].map(item => ({
		entry: item.webkitGetAsEntry(),
		file: item.getAsFile()
	}))
	/** @type {UploadSource[]} */
	const sources = []
	for (const {entry, file} of items) {
		if (entry?.isDirectory) await collect(entry, '', sources)
		else if (file) sources.push({path: file.name, file})
	}
	enqueue(folder, sources)
}

/**
 * Lets the whole window take drops.
 * @type {(folder: Folder, signal: AbortSignal) => HTMLElement}
 * @returns The overlay that is shown during a drag.
 */
export function dropZone(folder, signal) {
	const target = strong(userText(`${folder.bucket}/${folder.prefix}`))
	const overlay = h(
		'div',
		{class: 'drop-zone', hidden: true},
		icon('upload'),
		p('Drop to upload to ', target)
	)
	// Each element under the pointer reports its own enter and leave.
	let depth = 0
	/** @param {DragEvent} event */
	const ondrag = event => {
		const {dataTransfer, type} = event
		if (!dataTransfer?.types.includes('Files')) return
		event.preventDefault()
		if (type === 'dragenter') depth += 1
		if (type === 'dragleave') depth = Math.max(0, depth - 1)
		if (type === 'drop') {
			depth = 0
			uploadDropped(folder, dataTransfer).catch(reportError)
		}
		overlay.hidden = depth === 0
	}
	for (const type of /** @type {const} */ (['dragenter', 'dragover', 'dragleave', 'drop'])) {
		window.addEventListener(type, ondrag, {signal})
	}
	return overlay
}
