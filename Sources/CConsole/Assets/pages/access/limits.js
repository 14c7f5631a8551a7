// The dialog for an account's limits.

import {
	admin,
	bytes,
	can,
	field,
	formDialog,
	muted,
	numberInput,
	numberOf,
	sizeInput,
} from '../../lib/index.js';

/** @type {(visit: Visit, name: string) => Promise<void>} */
export async function editLimits({ signal, reload }, name) {
	const path = `/users/${encodeURIComponent(name)}/limits`;
	const { limits, storedBytes } = await admin('GET', path, { signal });
	const size = sizeInput('Stored size', limits.bytes);
	const requests = numberInput(limits.requestsPerSecond, 1);
	const rate = sizeInput('Transfer per second', limits.bytesPerSecond);
	const onsubmit = () => {
		const rates = { requestsPerSecond: numberOf(requests), bytesPerSecond: rate.read() };
		return admin('PUT', path, { body: { ...limits, ...rates, bytes: size.read() } });
	};
	const readOnly = !can('admin:SetAccountLimits');
	await formDialog(
		{ title: `Limits of ${name}`, submit: 'Save limits', onsubmit, readOnly },
		muted('p', 'An empty field means no limit.'),
		field('Stored size', size.control, storedBytes >= 0 && `${bytes(storedBytes)} used.`),
		field('Requests per second', requests),
		field('Transfer per second', rate.control),
	);
	await reload();
}
