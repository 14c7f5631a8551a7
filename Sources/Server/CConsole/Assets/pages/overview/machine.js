// Groups the nodes of a report by machine. A single machine is shown by its disks alone.

import {sum} from '../../lib/index.js'

/**
 * @param {Status} status
 * @returns {ClusterNode[] | undefined} The storage nodes, if one process runs every node.
 */
export function disksOfSingleMachine({nodes}) {
	const present = nodes.filter(node => node.membership !== 'left')
	// Only a process with DATA_PATHS names its machine. The roles of any process share its address.
	const processes = new Set(present.map(node => node.machine ?? node.address))
	const disks = present.filter(node => node.role === 'storage')
	if (processes.size > 1 || disks.length === 0) return undefined
	// A replaced disk stays in the report as a lost node.
	return disks.filter(node => node.membership !== 'lost' || node.partitions > 0)
}

/** @type {(node: ClusterNode) => string} */
export const diskName = node => node.disk ?? 'Data directory'

/** @type {(status: Status) => MachineView[]} */
export function machinesOf({nodes, summary}) {
	const present = nodes.filter(node => node.membership !== 'left')
	return summary.machines.map(({name, roles, nodes: ids, zone, address, state, membership}) => {
		const own = present.filter(node => ids.includes(node.id))
		const storage = own.filter(node => node.role === 'storage')
		const [first] = [...storage, ...own]
		const row = {
			...first,
			// A node's id is exact, whereas its name may pass to a replacement.
			id: own.length === 1 ? first.id : name,
			label: name,
			role: roles.length === 3 ? 'all roles' : roles.join(', '),
			zone,
			address,
			state,
			membership: membership === 'drained' ? 'draining' : membership,
			capacityBytes: sum(storage.map(node => node.capacityBytes)),
			freeBytes: sum(storage.map(node => node.freeBytes)),
			partitions: sum(storage.map(node => node.partitions)),
			problems: [...new Set(own.flatMap(node => node.problems))],
			isLowOnSpace: own.some(node => node.isLowOnSpace)
		}
		return {row, disks: storage.filter(node => node.disk)}
	})
}

/** @type {(row: ClusterNode) => boolean} */
export const storesData = ({role}) => role === 'all roles' || role.includes('storage')
