// The dialog that downloads folders and objects as one ZIP file: whole, or not at all.

import {
	button,
	bytes,
	code,
	count,
	describeError,
	dialog,
	div,
	h,
	muted,
	notice,
	p,
	plural,
	progress,
	replace,
	sum,
	toast,
	userText,
	visible
} from '../../../lib/index.js'
import {listObjects, listSelection} from '../listing.js'
import {baseName, fileName} from '../paths.js'
import {Scan, SCAN_PAGE_SIZE, scanStatus} from '../scan.js'
import {writeArchive} from './archive.js'
import {zipMembers} from './names.js'
import {canWriteFiles, fileSink, MEMORY_BYTES_MAX, memorySink} from './sinks.js'

/**
 * @typedef {{folder: Folder, name: string, body: HTMLElement, signal: AbortSignal,
 *   close: () => void, restart: () => void}} Download
 */

const OBJECTS_MAX = 100_000
/** Enough for a page of folders, whose last pages are short, beside the most objects. */
const PAGES_MAX = 250
const RENAMED_SHOWN = 100

/** @type {(...reason: Child[]) => HTMLElement} */
const tooLarge = (...reason) =>
	notice(
		'danger',
		'Too much for one download',
		p(reason),
		p(
			'Select less, or use a client such as ',
			code('aws s3 sync'),
			' or ',
			code('rclone copy'),
			'.'
		)
	)

/** @type {(renamed: ZipMember[], base: string) => Child} */
function renamedNotice(renamed, base) {
	const items = renamed
		.slice(0, RENAMED_SHOWN)
		.map(({entry, path}) =>
			h('li', null, userText(entry.key.slice(base.length)), muted('span', ' → '), userText(path))
		)
	const rest = renamed.length - items.length
	return notice(
		'warn',
		`${plural(renamed.length, 'name')} changed`,
		p('As file names, these would be unsafe, too long or the same as another.'),
		h(
			'ul',
			{class: 'renamed', tabindex: 0},
			items,
			rest > 0 && h('li', null, `and ${count(rest)} more`)
		)
	)
}

/** @type {(download: Download, members: ZipMember[], sink: ZipSink) => Promise<void>} */
async function save({folder, name, body, signal, close, restart}, members, sink) {
	const total = sum(members.map(({entry}) => entry.size))
	const bar = progress({label: 'Downloading', value: 0, max: total + members.length})
	const line = h('span')
	const stop = button('Stop', {small: true, onclick: close})
	const hint = muted('p', 'Keep this dialog open until the file is saved.')
	replace(body, div('scan', div('scan-line', line, stop), bar), hint)
	/** @type {(objects: number, size: number) => void} */
	const onprogress = (objects, size) => {
		bar.value = size + objects
		line.textContent = `${count(objects)} of ${plural(members.length, 'object')}, ${bytes(size)} of ${bytes(total)}`
	}
	onprogress(0, 0)
	try {
		await writeArchive({bucket: folder.bucket, members, sink, signal}, onprogress)
	} catch (error) {
		if (signal.aborted) return toast('The download was stopped. No archive was saved.', 'warn')
		const retry = button('Try again', {small: true, onclick: restart})
		const text = p(visible(describeError(error)))
		return replace(body, notice('danger', 'No archive was saved', text, retry))
	}
	const renamed = members.filter(({isRenamed}) => isRenamed)
	const summary = [userText(name), ` has ${plural(members.length, 'object')}, ${bytes(total)}.`]
	const done = button('Done', {kind: 'primary', onclick: close})
	replace(
		body,
		h('div', {role: 'status'}, notice('ok', 'The archive is complete', summary)),
		renamed.length > 0 && renamedNotice(renamed, folder.prefix),
		folder.withDeleted && muted('p', 'Deleted objects and older versions are not included.'),
		div('row form-actions', done)
	)
	done.focus()
}

/** @type {(download: Download, entries: Entry[]) => unknown} Chooses where the archive goes. */
function begin(download, entries) {
	const {folder, name, body} = download
	if (entries.length > OBJECTS_MAX)
		return replace(body, tooLarge(`An archive can have up to ${count(OBJECTS_MAX)} objects.`))
	const members = zipMembers(entries, folder.prefix)
	if (members.length === 0)
		return replace(body, notice('info', 'Nothing to download', 'There is no current object here.'))
	const total = sum(members.map(({entry}) => entry.size))
	if (total <= MEMORY_BYTES_MAX) return save(download, members, memorySink(name))
	const extent = `${plural(members.length, 'object')}, ${bytes(total)}. `
	if (!canWriteFiles()) {
		const limit = `Here an archive must fit into ${bytes(MEMORY_BYTES_MAX)} of memory. `
		return replace(body, tooLarge(extent, limit, 'Chrome and Edge write larger ones over HTTPS.'))
	}
	const onclick = async () => save(download, members, await fileSink(name))
	replace(
		body,
		p(extent, 'An archive of this size is written straight to a file.'),
		div('row form-actions', button('Choose where to save', {kind: 'primary', onclick}))
	)
}

/** @type {(download: Download, selection: Selected[]) => Promise<void>} */
async function list(download, selection) {
	const {folder, body, signal} = download
	/** @type {Map<string, Entry>} A search can select both a folder and an object in it. */
	const found = new Map()
	const status = scanStatus('Listing')
	replace(body, status.element)
	/** @type {Scan} */
	const scan = new Scan({
		read: listSelection(selection, listObjects, {bucket: folder.bucket, limit: SCAN_PAGE_SIZE}),
		take: entries => {
			for (const entry of entries) found.set(entry.key, entry)
		},
		isFull: () => found.size > OBJECTS_MAX,
		pagesMax: PAGES_MAX,
		onchange: () => {
			if (scan.state !== 'done' && scan.state !== 'full')
				return status.update(scan, `${plural(found.size, 'object')} listed, none downloaded yet.`)
			const gone = selection.find(({kind, key}) => kind === 'object' && !found.has(key))
			if (!gone || scan.state === 'full') return begin(download, [...found.values()])
			const text = ['“', userText(gone.key), '” no longer exists. Refresh the folder.']
			replace(body, notice('danger', 'No archive was saved', text))
		},
		signal
	})
	await scan.run()
}

/**
 * Closing the dialog stops the download.
 * @param {Folder} folder Paths in the archive are relative to it.
 * @param {Selected[]} selection At least one.
 */
export function downloadZip(folder, selection) {
	const [first, second] = selection
	const subject = baseName(!second && first.kind === 'folder' ? first.key : folder.prefix)
	const name = `${fileName(subject.slice(0, -1)).replace(/^\.+/, '') || folder.bucket}.zip`
	const closed = new AbortController()
	const body = div('stack')
	const title = ['Download ', userText(name)]
	const {close} = dialog({title, onclose: () => closed.abort()}, body)
	const restart = () => void list(download, selection)
	/** @type {Download} */
	const download = {folder, name, body, signal: closed.signal, close, restart}
	restart()
}
