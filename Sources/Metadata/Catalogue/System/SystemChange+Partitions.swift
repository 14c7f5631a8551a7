import Core
import Foundation
import Messages
import SQLite

/// The cluster map.
extension SystemChange {
    private struct Place: Equatable {
        var nodes: [UInt8] = []
        var next: [UInt8] = []

        var nodeIDs: [Data] { SystemReader.ids(nodes) }

        func keepsSlots(in next: [Data]) -> Bool {
            let current = nodeIDs
            return zip(current, next).allSatisfy { $0 == $1 || !current.contains($1) }
        }
    }

    /// All of the changes, or none: in the order assign, begin, commit, cancel, so that one command
    /// may begin and commit a partition whose nodes only change their order.
    func changePartitions(_ command: ProtoChangePartitions) throws(SQLiteError) -> [UInt8] {
        guard command.epoch == UInt64(writer.registers[.epoch]) else { return result(.staleEpoch) }
        var places: [UInt32: Place] = [:]
        func place(_ partition: UInt32) throws(SQLiteError) -> Place {
            if let place = places[partition] { return place }
            return try stored(partition)
        }
        if command.retirePool != 0, writer.featureVersion >= FeatureVersion.interoperability {
            return try retirePool(command)
        }
        if let refusal = try refusal(ofNodesIn: command) { return refusal }
        for assign in command.assign {
            guard try place(assign.partition) == Place() else {
                return result(.invalidCommand, "partition \(assign.partition) has nodes")
            }
            places[assign.partition] = Place(nodes: assign.nodes.flatMap { $0 })
        }
        for begin in command.begin {
            let found = try place(begin.partition)
            guard !found.nodes.isEmpty, found.next.isEmpty else {
                return result(.invalidCommand, "partition \(begin.partition) cannot begin to move")
            }
            guard !Self.isCoded(begin.partition) || found.keepsSlots(in: begin.next) else {
                return result(
                    .invalidCommand, "a node of partition \(begin.partition) would change its slot")
            }
            places[begin.partition] = Place(nodes: found.nodes, next: begin.next.flatMap { $0 })
        }
        for partition in command.commit + command.cancel {
            let found = try place(partition)
            guard !found.next.isEmpty else {
                return result(.invalidCommand, "partition \(partition) does not move")
            }
            let isCommit = command.commit.contains(partition)
            places[partition] = Place(nodes: isCommit ? found.next : found.nodes)
        }
        if places.isEmpty { return result(.none) }
        let revision = nextRevision()
        if command.isIncomplete, writer.featureVersion >= FeatureVersion.recovery {
            recordCensusRequest(at: revision)
        }
        for partition in places.keys.sorted() {
            guard let place = places[partition] else { continue }
            try connection.statement(
                """
                INSERT OR REPLACE INTO partitions (partition, nodes, next, revision)
                VALUES (?1, ?2, ?3, ?4)
                """
            ).bind(1, Int64(partition)).bind(2, place.nodes).bind(3, place.next)
                .bind(4, revision).run()
        }
        writer.registers[.epoch] += 1
        return result(.none)
    }

    private static func isCoded(_ partition: UInt32) -> Bool { partition >= PartitionID.count }

    /// A removed node may stay in the slot of a fragment, but joins no partition.
    private func refusal(ofNodesIn command: ProtoChangePartitions) throws(SQLiteError) -> [UInt8]? {
        var nodes = Set(command.assign.lazy.flatMap(\.nodes))
        for begin in command.begin {
            let staying = Self.isCoded(begin.partition) ? try stored(begin.partition).nodeIDs : []
            nodes.formUnion(begin.next.filter { !staying.contains($0) })
        }
        for node in nodes where !(try isStorage(node)) {
            return result(.noSuchNode, "no storage node of the cluster")
        }
        return nil
    }

    private func stored(_ partition: UInt32) throws(SQLiteError) -> Place {
        let row = try connection.statement(
            "SELECT nodes, next FROM partitions WHERE partition = ?1")
        row.bind(1, Int64(partition))
        defer { row.reset() }
        return try row.step() ? Place(nodes: row.bytes(0), next: row.bytes(1)) : Place()
    }

    private func isStorage(_ id: Data) throws(SQLiteError) -> Bool {
        let row = try connection.statement(
            "SELECT 1 FROM nodes WHERE id = ?1 AND role = 2 AND membership <> 4")
        row.bind(1, id)
        defer { row.reset() }
        return try row.step()
    }
}
