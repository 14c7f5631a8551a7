// Operations: nodes, migration, targets, verification, backups and upgrades.

import {can, div, pageHeader, replace} from '../../lib/index.js'
import {backupsCard} from './backups.js'
import {deliveryCard} from './delivery.js'
import {fsckCard} from './fsck.js'
import {migrationCard} from './migration.js'
import {nodesCard} from './nodes.js'
import {scrubCard} from './scrub.js'
import {upgradeCard} from './upgrade.js'

/** @type {(main: HTMLElement, route: Route) => void} */
export function render(main, {signal}) {
	replace(
		main,
		pageHeader({
			title: 'Operations',
			subtitle: 'Retire nodes, migrate, verify data, back up and upgrade.'
		}),
		nodesCard(signal),
		migrationCard(signal),
		deliveryCard('Bucket replication', '/replication', signal),
		deliveryCard('Notifications', '/notifications', signal),
		div('grid wide', scrubCard(signal), fsckCard(signal)),
		can('admin:ListBackups') && backupsCard(signal),
		upgradeCard(signal)
	)
}
