// A store that is one process on one machine is shown by its disks, without cluster terms.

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
