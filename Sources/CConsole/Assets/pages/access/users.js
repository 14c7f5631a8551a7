// The list of accounts (users, in the admin API), and what can be done to one.

import {
	admin,
	ApiError,
	badge,
	can,
	checkbox,
	checkInput,
	count,
	dateTime,
	div,
	field,
	formDialog,
	h,
	InputError,
	link,
	muted,
	pagedTable,
	plural,
	rowAction,
	textInput,
	toast,
	userText,
} from '../../lib/index.js';
import { BUILT_IN_USER } from '../buckets/usage.js';
import { createKey } from './create-key.js';
import { editLimits } from './limits.js';
import { confirmChange } from './parts.js';

/** @param {Visit} visit */
async function create(visit) {
	const name = textInput({ required: true });
	const email = textInput({ inputmode: 'email' });
	const reuse = checkInput(false);
	const reuseField = checkbox(
		'Reuse the name',
		reuse,
		'The new account inherits the objects and grants of the deleted one.',
	);
	reuseField.hidden = true;
	name.addEventListener('input', () => {
		reuseField.hidden = true;
		reuse.checked = false;
	});
	const onsubmit = async () => {
		const body = {
			name: name.value.trim(),
			email: email.value.trim() || undefined,
			reuseName: reuse.checked,
		};
		try {
			await admin('POST', '/users', { body });
		} catch (error) {
			if (!(error instanceof ApiError)) throw error;
			if (error.reason === 'InvalidEmail' || error.reason === 'EmailInUse')
				throw new InputError(email, error.message);
			if (error.reason !== 'NameOfDeletedUser') throw error;
			reuseField.hidden = false;
			throw new InputError(
				name,
				'A deleted account had this name. Choose another, or reuse it below.',
			);
		}
		toast(`Created the account ${body.name}. It needs a key to sign in.`);
	};
	const isCreated = await formDialog(
		{ title: 'Create account', submit: 'Create', onsubmit, errorAt: name },
		field('Name', name, 'Up to 64 letters, digits and . _ - + = @'),
		reuseField,
		field('E-mail address', email, 'Optional. An ACL can name it; nothing is sent to it.'),
	);
	if (isCreated) await visit.reload();
}

/**
 * @param {Visit} visit
 * @param {User} user
 */
function actions(visit, { name, isEnabled, keyCount, bucketCount, limits }) {
	const path = `/users/${encodeURIComponent(name)}`;
	const newKey = rowAction('Create a key for', 'key', name, () => createKey(visit, name));
	newKey.title = 'Create a key';
	const common = [
		limits &&
			can('admin:GetAccountLimits') &&
			rowAction('Limits', 'operations', `of ${name}`, () => editLimits(visit, name)),
		can() && newKey,
	];
	if (name === BUILT_IN_USER) return common;
	const enable = async () => {
		await admin('POST', `${path}/enable`);
		toast(`Enabled ${name}.`);
		await visit.reload();
	};
	const disable = () =>
		confirmChange(visit, {
			title: `Disable ${name}?`,
			text: 'All its keys and shared links stop working at once. What it has granted to others or made public stays accessible.',
			submit: 'Disable account',
			action: () => admin('POST', `${path}/disable`),
			done: `Disabled ${name}.`,
		});
	const remove = () => {
		if (bucketCount > 0)
			throw new Error(
				`${name} owns ${plural(bucketCount, 'bucket')}. Delete those first, or disable the account.`,
			);
		return confirmChange(visit, {
			title: `Delete ${name}?`,
			text: `This permanently deletes the account and its ${plural(keyCount, 'key')}.`,
			submit: 'Delete account',
			typed: name,
			action: () => admin('DELETE', path),
			done: `Deleted ${name}.`,
		});
	};
	return [
		isEnabled
			? can('admin:DisableAccess') && rowAction('Disable', 'ban', name, disable)
			: can() && rowAction('Enable', 'play', name, enable),
		can() && rowAction('Delete', 'trash', name, remove),
		common,
	];
}

/** @param {Visit} visit */
async function list(visit) {
	/** @type {{users: User[]}} */
	const { users: rows } = await admin('GET', '/users', { signal: visit.signal });
	/** @type {(number: number, noun: string, user: User, href: string) => HTMLElement} */
	const counted = (number, noun, user, href) =>
		h('a', { href, 'aria-label': `${plural(number, noun)} of ${user.name}` }, count(number));
	/** @param {User} user */
	const nameCell = ({ name, email }) => {
		const note = name === BUILT_IN_USER ? 'Built in; has the root key' : email;
		return div('lines', h('strong', null, userText(name)), note && muted('span', userText(note)));
	};
	return pagedTable({
		caption: 'Accounts',
		rows,
		view: visit.view,
		text: (user) => `${user.name} ${user.email ?? ''}`,
		columns: [
			{ label: 'Account', cell: nameCell },
			{ label: 'ID', secondary: true, cell: (user) => user.accountId },
			{
				label: 'State',
				cell: (user) =>
					div(
						'row',
						user.isEnabled ? badge('Active', 'ok') : badge('Disabled'),
						Object.keys(user.limits ?? {}).length > 0 && badge('Limited', 'info'),
					),
			},
			{
				label: 'Keys',
				numeric: true,
				secondary: true,
				cell: (user) =>
					counted(user.keyCount, 'key', user, link(['access', 'keys'], { user: user.name })),
			},
			{
				label: 'Buckets',
				numeric: true,
				secondary: true,
				cell: (user) =>
					counted(user.bucketCount, 'bucket', user, link(['buckets'], { owner: user.name })),
			},
			{
				label: 'Created',
				secondary: true,
				cell: (user) => dateTime(user.createdMilliseconds ?? NaN),
			},
			{ label: '', cell: (user) => actions(visit, user) },
		],
	});
}

/** @type {Section} */
export const users = {
	label: 'Accounts',
	needs: 'admin:ListIdentities',
	subtitle: 'An account owns buckets, and acts through its keys and its IAM users and roles.',
	createLabel: 'Create account',
	create,
	list,
};
