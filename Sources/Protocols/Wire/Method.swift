import Core

/// An RPC method of the node protocol. Its number is sent on the wire and is never reused.
package struct Method: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    package let rawValue: UInt16
    package init(rawValue: UInt16) { self.rawValue = rawValue }

    // Consensus, and the catalogue (the cluster's replicated metadata).
    package static let raft = Method(rawValue: 1)
    package static let raftSnapshot = Method(rawValue: 2)
    package static let raftResume = Method(rawValue: 3)
    package static let propose = Method(rawValue: 10)
    package static let query = Method(rawValue: 11)
    /// A storage node's search for chunks that no object refers to, which it then deletes.
    package static let sweep = Method(rawValue: 12)
    package static let compare = Method(rawValue: 13)
    package static let backup = Method(rawValue: 14)
    package static let unreferenced = Method(rawValue: 15)
    package static let digest = Method(rawValue: 16)
    package static let confirmedQuery = Method(rawValue: 17)
    package static let lookups = Method(rawValue: 18)
    // Cluster.
    /// The long poll by which every node follows the cluster's nodes, buckets, keys and map.
    package static let watch = Method(rawValue: 20)
    package static let heartbeat = Method(rawValue: 21)
    package static let status = Method(rawValue: 22)
    package static let control = Method(rawValue: 23)
    package static let repairStatus = Method(rawValue: 24)
    package static let consumption = Method(rawValue: 25)
    package static let trace = Method(rawValue: 26)
    // Formation: the creation of a new cluster. These may be called before a cluster exists.
    package static let formationProbe = Method(rawValue: 30)
    package static let formationPropose = Method(rawValue: 31)
    package static let formationDecide = Method(rawValue: 32)
    package static let formationWithdraw = Method(rawValue: 33)
    // 34 is reserved: it was assigned and never used.
    // Chunks.
    package static let chunkWrite = Method(rawValue: 50)
    package static let chunkRead = Method(rawValue: 51)
    package static let chunkDelete = Method(rawValue: 52)
    package static let chunkList = Method(rawValue: 53)
    package static let chunkPull = Method(rawValue: 54)
    package static let partitionPull = Method(rawValue: 55)
    package static let chunkProbe = Method(rawValue: 56)
    package static let chunkOwners = Method(rawValue: 57)
    package static let scrub = Method(rawValue: 58)
    package static let poolProbe = Method(rawValue: 59)
    package static let directOffer = Method(rawValue: 60)
    /// A one-way hint that a gateway is about to read some blocks.
    package static let chunkReadAhead = Method(rawValue: 61)

    package var description: String { MethodRule.of(self)?.name ?? "method-\(rawValue)" }
}

/// A traffic class. Each lane has its own connections, so that control messages never queue behind
/// bulk data.
package enum Lane: UInt8, Sendable, Hashable {
    case control = 1
    case bulk = 2
}

/// A method's lane and the roles that may call it. The server checks the caller's role before it
/// runs the handler.
///
/// A role is listed only if it makes the call, in this release or in the one before. The
/// coordinator further limits `propose` and `query` by the kind of command (`CatalogueAccess`).
package struct MethodRule: Sendable {
    package let name: String
    package let lane: Lane
    package let callers: [NodeRole]
    /// Whether the method may be called while either node is not in a cluster yet.
    package let isAllowedBeforeFormation: Bool

    package static func of(_ method: Method) -> MethodRule? { table[method] }

    private static let table: MethodTable<MethodRule> = {
        let everyone = NodeRole.allCases
        func rule(
            _ name: String, _ lane: Lane, _ callers: [NodeRole], beforeFormation: Bool = false
        ) -> MethodRule {
            MethodRule(
                name: name, lane: lane, callers: callers, isAllowedBeforeFormation: beforeFormation)
        }
        return [
            .raft: rule("raft", .control, [.coordinator]),
            .raftSnapshot: rule("raft.snapshot", .bulk, [.coordinator]),
            .raftResume: rule("raft.resume", .control, [.coordinator]),
            .propose: rule("catalogue.propose", .control, [.gateway, .coordinator]),
            .query: rule("catalogue.query", .control, [.gateway, .coordinator]),
            .lookups: rule("catalogue.lookups", .control, [.gateway]),
            .confirmedQuery: rule("catalogue.confirmed", .control, [.gateway, .coordinator]),
            .sweep: rule("catalogue.sweep", .control, [.storage]),
            .compare: rule("catalogue.compare", .control, [.coordinator]),
            .backup: rule("catalogue.backup", .bulk, [.gateway]),
            .unreferenced: rule("catalogue.unreferenced", .control, [.gateway]),
            .control: rule("cluster.control", .control, [.gateway]),
            .digest: rule("catalogue.digest", .control, [.coordinator]),
            .repairStatus: rule("cluster.repair", .control, [.gateway, .storage]),
            .scrub: rule("chunk.scrub", .control, [.gateway]),
            .chunkProbe: rule("chunk.probe", .bulk, [.storage, .coordinator]),
            .poolProbe: rule("pool.probe", .bulk, [.coordinator]),
            .chunkOwners: rule("chunk.owners", .bulk, [.gateway]),
            .watch: rule("cluster.watch", .control, everyone),
            .heartbeat: rule("cluster.heartbeat", .control, everyone),
            .status: rule("cluster.status", .control, [.gateway]),
            .consumption: rule("gateway.consumption", .control, [.gateway]),
            .trace: rule("gateway.trace", .bulk, [.gateway]),
            .formationProbe: rule(
                "formation.probe", .control, everyone, beforeFormation: true),
            .formationPropose: rule(
                "formation.propose", .control, [.coordinator], beforeFormation: true),
            .formationDecide: rule(
                "formation.decide", .control, [.coordinator], beforeFormation: true),
            .formationWithdraw: rule(
                "formation.withdraw", .control, [.coordinator], beforeFormation: true),
            .chunkWrite: rule("chunk.write", .bulk, [.gateway]),
            .chunkRead: rule("chunk.read", .bulk, [.gateway, .storage]),
            .directOffer: rule("chunk.direct", .bulk, [.gateway]),
            .chunkReadAhead: rule("chunk.readahead", .bulk, [.gateway]),
            .chunkDelete: rule("chunk.delete", .bulk, [.gateway, .coordinator]),
            .chunkList: rule("chunk.list", .bulk, [.storage]),
            .chunkPull: rule("chunk.pull", .bulk, everyone),
            .partitionPull: rule("partition.pull", .bulk, [.coordinator]),
        ]
    }()
}
