// One object, or one version of it.

import {
	ApiError,
	button,
	card,
	div,
	errorState,
	h,
	load,
	navigate,
	notice,
	permitted,
	replace
} from '../../lib/index.js'
import {bucketHeader} from '../buckets/header.js'
import {confirmDelete} from './delete.js'
import {detailsCard, metadataCard} from './details.js'
import {headObject} from './head.js'
import {download, share} from './links.js'
import {readVersioning} from './listing.js'
import {lockCard} from './lock.js'
import {objectNeeds} from './needs.js'
import {folderLink, objectLink, parentOf, pathBar} from './paths.js'
import {previewCard} from './preview.js'
import {tagsCard} from './tags.js'
import {PAGE_SIZE, versionsCard} from './versions.js'

/**
 * @type {(address: Address, signal: AbortSignal) => Promise<Headers | ApiError>}
 * @returns An object that cannot be read may still have versions.
 */
async function headOrRefusal(address, signal) {
	try {
		return await headObject(address, signal)
	} catch (error) {
		if (error instanceof ApiError && error.status >= 400 && error.status < 500) return error
		throw error
	}
}

/** @type {(main: HTMLElement, address: Address, signal: AbortSignal) => void} */
export function renderObject(main, address, signal) {
	const {bucket, key, version, withDeleted} = address
	const actions = div('actions')
	const content = div('stack')
	const toolbar = div('toolbar', pathBar(address, key), actions)
	main.append(bucketHeader(bucket, 'objects', signal), toolbar, content)
	const showCurrent = () =>
		signal.aborted ||
		navigate(['buckets', bucket, 'objects'], {key, deleted: withDeleted ? 1 : null})

	load(content, signal, async () => {
		const [head, versioning, [may]] = await Promise.all([
			headOrRefusal(address, signal),
			readVersioning(bucket, signal),
			permitted({bucket, signal}, [objectNeeds(address, PAGE_SIZE)])
		])
		const versions =
			versioning !== 'Off' &&
			may.listVersions &&
			versionsCard(address, versioning, showCurrent, signal)
		const remove = async () => {
			const isDeleted = await confirmDelete(bucket, [{key, kind: 'object'}], versioning)
			if (isDeleted && !signal.aborted)
				location.hash = folderLink({bucket, prefix: parentOf(key), withDeleted})
		}
		const deleteButton =
			!version && may.remove && button('Delete', {icon: 'trash', onclick: remove})
		if (head instanceof ApiError) {
			replace(actions, head.status === 400 && deleteButton)
			return [card({}, errorState(head)), versions]
		}
		replace(
			actions,
			deleteButton,
			button('Share', {icon: 'link', onclick: () => share(address)}),
			button('Download', {kind: 'primary', icon: 'download', onclick: () => download(address)})
		)
		const current = h(
			'a',
			{href: objectLink({bucket, key, withDeleted})},
			'Show the current version'
		)
		return [
			version && notice('info', null, 'You are looking at a specific version. ', current),
			div(
				'object-layout',
				div('stack', previewCard(address, head, signal), versions),
				div(
					'stack',
					detailsCard(address, head, signal),
					lockCard(address, head, may, signal),
					metadataCard(address, head, may.copy, showCurrent),
					may.readTags && tagsCard(address, may.editTags, signal)
				)
			)
		]
	})
}
