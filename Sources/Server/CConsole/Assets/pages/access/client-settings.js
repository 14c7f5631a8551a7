// A new key, with settings that common clients take as they are.

import {
	button,
	copyField,
	copyText,
	div,
	field,
	h,
	replace,
	select,
	session
} from '../../lib/index.js'

/** @typedef {{endpoint: string, region: string, id: string, secret: string}} Connection */

const PROFILE = 'dstorage'

/** @type {(text: string) => string} One word of a POSIX shell. */
const shell = text => (/^[\w@%+:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`)

/** @type {(connection: Connection) => [string, string][]} */
const variables = ({endpoint, region, id, secret}) => [
	['AWS_ENDPOINT_URL', endpoint],
	['AWS_REGION', region],
	['AWS_DEFAULT_REGION', region],
	['AWS_ACCESS_KEY_ID', id],
	['AWS_SECRET_ACCESS_KEY', secret]
]

/** @type {Record<string, {label: string, hint: string, lines: (to: Connection) => string[]}>} */
export const CLIENTS = {
	shell: {
		label: 'Environment variables',
		hint: 'Paste into a shell. The AWS CLI and most AWS SDKs read them.',
		lines: to => variables(to).map(([name, value]) => `export ${name}=${shell(value)}`)
	},
	file: {
		label: 'Env file for Docker',
		hint: 'Save as a file for "docker run --env-file", which takes values without quotes.',
		lines: to => variables(to).map(pair => pair.join('='))
	},
	aws: {
		label: 'AWS CLI',
		hint: `Add to ~/.aws/config, then add --profile ${PROFILE} to commands. It needs version 2.13 or later.`,
		lines: ({endpoint, region, id, secret}) => [
			`[profile ${PROFILE}]`,
			`endpoint_url = ${endpoint}`,
			`region = ${region}`,
			`aws_access_key_id = ${id}`,
			`aws_secret_access_key = ${secret}`,
			's3 =',
			'  addressing_style = path'
		]
	},
	rclone: {
		label: 'rclone',
		hint: `Add to the file that "rclone config file" names, then use ${PROFILE}:BUCKET.`,
		lines: ({endpoint, region, id, secret}) => [
			`[${PROFILE}]`,
			'type = s3',
			'provider = Other',
			`endpoint = ${endpoint}`,
			`region = ${region}`,
			`access_key_id = ${id}`,
			`secret_access_key = ${secret}`,
			'force_path_style = true',
			'# Lets a key upload that may not create buckets. Remove it to use "rclone mkdir".',
			'no_check_bucket = true'
		]
	},
	mc: {
		label: 'MinIO Client (mc)',
		hint: `Paste into a shell, then use ${PROFILE}/BUCKET.`,
		lines: ({endpoint, id, secret}) => [
			`mc alias set --api S3v4 --path on -- ${[PROFILE, endpoint, id, secret].map(shell).join(' ')}`
		]
	},
	s3cmd: {
		label: 's3cmd',
		hint: 'Save as ~/.s3cfg.',
		lines: ({endpoint, region, id, secret}) => [
			'[default]',
			`host_base = ${new URL(endpoint).host}`,
			`host_bucket = ${new URL(endpoint).host}`,
			`use_https = ${endpoint.startsWith('https:') ? 'True' : 'False'}`,
			`bucket_location = ${region}`,
			`access_key = ${id}`,
			`secret_key = ${secret}`
		]
	},
	boto3: {
		label: 'Python (boto3)',
		hint: 'Keep the secret out of version control.',
		// A JSON string is also a Python string.
		lines: ({endpoint, region, id, secret}) => [
			'import boto3',
			'from botocore.config import Config',
			'',
			's3 = boto3.client(',
			'    "s3",',
			`    endpoint_url=${JSON.stringify(endpoint)},`,
			`    region_name=${JSON.stringify(region)},`,
			`    aws_access_key_id=${JSON.stringify(id)},`,
			`    aws_secret_access_key=${JSON.stringify(secret)},`,
			'    config=Config(s3={"addressing_style": "path"}),',
			')'
		]
	}
}

/** @type {(connection: Connection) => Child} */
function clientSettings(connection) {
	const labels = Object.entries(CLIENTS).map(([name, {label}]) => [name, label])
	const client = select(Object.fromEntries(labels))
	const text = h('pre', {tabindex: 0, role: 'region', 'aria-label': 'Client settings'})
	const hint = div('hint')
	const outcome = h('span', {class: 'copied', role: 'status'})
	const draw = () => {
		const chosen = CLIENTS[client.value]
		replace(text, `${chosen.lines(connection).join('\n')}\n`)
		replace(hint, chosen.hint)
		replace(outcome)
	}
	const onclick = async () => {
		await copyText(text.textContent ?? '')
		replace(outcome, 'Copied')
	}
	client.addEventListener('change', draw)
	draw()
	const copy = button('Copy', {icon: 'copy', name: 'Copy the settings', onclick})
	const chooser = field('Settings for', div('input-group', client, copy))
	return div('field client-settings', chooser, text, div('row', hint, outcome))
}

/** @type {(id: string, secret: string) => Child} The endpoint is the console's own address. */
export function newKeyFields(id, secret) {
	const {origin: endpoint, hostname} = location
	const {region} = session()
	const isLocal = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)
	const local =
		"On another machine or in a container, replace the endpoint's host with the server's."
	return [
		copyField('Access key ID', id),
		copyField('Secret key', secret),
		div('field-row', copyField('Endpoint', endpoint), copyField('Region', region)),
		isLocal && div('hint', local),
		clientSettings({endpoint, region, id, secret})
	]
}
