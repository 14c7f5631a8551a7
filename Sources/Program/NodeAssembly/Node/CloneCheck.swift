import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import ServiceLifecycle
import Wire

/// Refuses a clone (a copy of another node's data directory) before it opens its port, so that it
/// never votes or serves. A node whose address has changed first checks whether its identity still
/// responds at the old address.
///
/// The file `last-start.json` holds that address. A clone that cannot reach its original is refused
/// by the leader instead.
struct CloneCheck: Sendable {
    private struct LastStart: Codable, Equatable {
        var address: String
        /// The last start on this directory was refused as a clone.
        var wasRefused: Bool
    }

    let base: NodeBase

    private static let timeout = TimeAmount.seconds(1)
    /// A refused clone that is restarted in a loop must not take over while its original restarts.
    private static let waitAfterRefusal = Duration.seconds(10)
    private static let pause = Duration.milliseconds(500)

    private var path: String { base.directory.path(of: "last-start.json") }

    /// Runs `node` unless this is a clone.
    ///
    /// - Throws: `DuplicateNode`, and what `node` throws.
    func guarding(_ node: () async throws -> Void) async throws {
        let address = base.configuration.advertiseAddress.description
        let last = read()
        do {
            if let last, last.address != address || last.wasRefused {
                try await cancelWhenGracefulShutdown { try await requireAbsence(after: last) }
            }
            let start = LastStart(address: address, wasRefused: false)
            if start != last { write(start) }
            try await node()
        } catch let error as DuplicateNode {
            write(LastStart(address: last?.address ?? address, wasRefused: true))
            await base.pool.shutdown()
            throw error
        }
    }

    private func requireAbsence(after last: LastStart) async throws {
        let me = base.directory.identity.node
        let end = ContinuousClock.now + (last.wasRefused ? Self.waitAfterRefusal : .zero)
        if last.wasRefused {
            base.logger.notice(
                "this data directory was refused as a clone: checking that the original is gone",
                metadata: ["address": "\(last.address)"])
        }
        while true {
            if await responds(me, at: last.address) {
                throw DuplicateNode(node: me, address: last.address)
            }
            guard ContinuousClock.now < end else { return }
            try await Task.sleep(for: Self.pause)
        }
    }

    private func responds(_ me: NodeID, at address: String) async -> Bool {
        let deadline = base.pool.now + Self.timeout
        guard !base.configuration.machine.isEmpty else {
            return await base.pool.identify(address: address, deadline: deadline)?.node == me
        }
        // Disks and replicas share a port, so the dial must name one. Only it can respond.
        base.addresses.set(address, of: me)
        do {
            _ = try await base.pool.call(
                .formationProbe, to: me, ProtoProbeRequest(), deadline: deadline,
                as: ProtoProbeReply.self)
            return true
        } catch {
            if case .remote = error { return true }
            return false
        }
    }

    private func read() -> LastStart? {
        guard let data = FileManager.default.contents(atPath: path) else { return nil }
        do {
            return try JSONDecoder().decode(LastStart.self, from: data)
        } catch {
            base.logger.warning(
                "the record of the last start is unreadable: writing a new one",
                metadata: ["path": "\(path)"])
            return nil
        }
    }

    /// Only logs a failure, because a node must also start on a full disk.
    private func write(_ start: LastStart) {
        do {
            try DurableFile.replace(path, with: Array(try JSONEncoder().encode(start)))
        } catch {
            base.logger.warning("cannot record this start", metadata: ["error": "\(error)"])
        }
    }
}
