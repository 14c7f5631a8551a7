// The first section of a bucket's settings: usage, protection of versions, encryption and deletion.

import { button, can, card, confirmAction, navigate, s3, toast } from '../../lib/index.js';
import { encryptionCard } from './encryption.js';
import { protectionCards } from './protection.js';
import { usageSection } from './usage.js';

/** @param {string} bucket */
async function deleteBucket(bucket) {
	const isDeleted = await confirmAction({
		title: `Delete ${bucket}?`,
		text: 'Its policy, rules and quota are deleted with it, and any account can then take the name.',
		submit: 'Delete bucket',
		typed: bucket,
		action: () => s3({ method: 'DELETE', bucket }),
	});
	if (!isDeleted) return;
	toast(`Deleted the bucket ${bucket}.`);
	navigate(['buckets']);
}

/** @type {(scope: Scope) => Child} */
export function generalSettings(scope) {
	const onclick = () => deleteBucket(scope.bucket);
	return [
		can('admin:ListBuckets') && usageSection(scope),
		protectionCards(scope),
		encryptionCard(scope),
		scope.may.DeleteBucket &&
			card(
				{
					title: 'Delete',
					subtitle: 'Only an empty bucket can be deleted. Old versions and delete markers count.',
				},
				button('Delete bucket', { kind: 'danger', icon: 'trash', onclick }),
			),
	];
}
