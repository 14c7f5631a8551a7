import AdminAPI
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import S3
import Wire

/// Starts the scrub and reports on it, by asking the storage nodes.
struct AdminScrub: AdminHandlers {
    private static let deadline = TimeAmount.seconds(5)

    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.scrub.show) { try await report(on: $0.request.resource, start: false) }
        router.on(adminAPI.scrub.start) { try await report(on: $0.request.resource, start: true) }
    }

    private func report(on name: String?, start: Bool) async throws -> ScrubReport {
        let nodes = try nodes(named: name)
        let request = ProtoScrubRequest.with { $0.start = start }
        if request.start {
            context.logger.notice(
                "scrub started by an operator", metadata: ["nodes": "\(nodes.count)"])
            await startCatalogueChecks(beside: name == nil ? nil : nodes)
        }
        let reports = await withTaskGroup(of: ScrubReport.Node.self) { group in
            for node in nodes { group.addTask { await queryNode(node, request) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        return ScrubReport(nodes: reports.sorted { ($0.label, $0.id) < ($1.label, $1.id) })
    }

    /// Coordinators report what they find in `dstnode status`.
    ///
    /// - Parameter storage: Selects the coordinators in their processes; `nil` selects all.
    private func startCatalogueChecks(beside storage: [ClusterState.Node]?) async {
        await withTaskGroup(of: Void.self) { group in
            for node in context.follower.state.nodes(of: .coordinator)
            where node.isMember && storage?.contains(where: { $0.address == node.address }) != false
            {
                group.addTask {
                    guard let error = await queryNode(node, .with { $0.start = true }).error else {
                        return
                    }
                    context.logger.warning(
                        "cannot start the scrub of a coordinator",
                        metadata: ["coordinator": "\(node.name)", "error": "\(error)"])
                }
            }
        }
    }

    /// A lost node is included only by name: it no longer holds copies that count.
    private func nodes(named name: String?) throws(S3Error) -> [ClusterState.Node] {
        let cluster = context.follower.state
        guard cluster.cluster != nil else { throw S3Error.noContact }
        let storage = cluster.nodes(of: .storage).filter { $0.membership != .left }
        let active = storage.filter { $0.membership != .lost }
        guard let name else { return active }
        let named = cluster.nodes(named: name).filter { $0.role == .storage }
        guard !named.isEmpty else {
            throw S3Error(.invalidRequest, "No storage node has the name or id '\(name)'.")
        }
        return named
    }

    private func queryNode(
        _ node: ClusterState.Node, _ request: ProtoScrubRequest
    ) async -> ScrubReport.Node {
        var report = ScrubReport.Node(id: "\(node.id)", label: node.name, state: .down)
        do {
            let reply = try await context.pool.call(
                .scrub, to: node.id, request, deadline: context.pool.now + Self.deadline,
                as: ProtoScrubReply.self)
            report.state = reply.isRunning ? .running : .idle
            report.percent = reply.percent
            report.current = reply.isRunning ? ScrubReport.Round(reply.state.current) : nil
            report.last = reply.state.hasLast ? ScrubReport.Round(reply.state.last) : nil
            report.storedChunks = reply.storedChunks
            report.corruptChunks = reply.corruptChunks
            report.intervalMilliseconds = reply.intervalMs > 0 ? reply.intervalMs : nil
            report.bytesPerSecond = reply.bytesPerSecond
        } catch {
            report.error = "\(error)"
        }
        return report
    }
}

extension ScrubReport.Round {
    fileprivate init(_ round: ProtoScrubRound) {
        self.init(startedMilliseconds: round.startedMs)
        finishedMilliseconds = round.finishedMs > 0 ? round.finishedMs : nil
        isRequested = round.isRequested
        chunks = round.chunks
        bytes = round.bytes
        corrupt = round.corrupt
        repaired = round.repaired
    }
}
