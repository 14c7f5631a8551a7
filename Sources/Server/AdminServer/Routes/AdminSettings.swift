import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import ObjectStore
import S3

/// Shows the cluster-wide settings, and changes those that are not fixed.
struct AdminSettings: AdminHandlers {
    enum Change: Equatable {
        case repairDelay(milliseconds: Int64)
        case undoWindow(milliseconds: Int64)
        case blockPublicAccess(Bool)
        case defaultOwnership(ObjectOwnership?)
        case replicationFactor(Int, isForced: Bool)
    }

    private static let fixedNames = ["CLUSTER_NAME", "METADATA_RANGES"]
    private static let newNodeWait = Duration.seconds(1)

    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.settings.show) { _ in try await show() }
        router.on(adminAPI.settings.set) { call in
            // A shorter window destroys history, and an administrator may be denied just that.
            if case .undoWindow = try Self.change(in: call.bytes) {
                try await call.caller.require(.purgeHistory, audit: call.audit)
            }
            return try await set(call.bytes)
        }
    }

    private func show() async throws -> ClusterSettings {
        let survey = try await context.surveyWithLeader()
        let state = survey.state
        let coordinators = state.nodes(of: .coordinator).compactMap { node in
            survey.details[node.id].flatMap {
                $0.repairDelayMs == 0
                    ? nil
                    : ClusterSettings.Coordinator(
                        label: node.name, repairDelayMilliseconds: $0.repairDelayMs)
            }
        }
        var settings = ClusterSettings(
            clusterName: state.clusterName, replicationFactor: state.replicationFactor,
            metadataRanges: state.ranges.count,
            repairDelayMilliseconds: state.repairDelayMilliseconds,
            blockPublicAccess: state.blocksPublicAccess,
            defaultObjectOwnership: state.defaultObjectOwnership.isEmpty
                ? "none" : state.defaultObjectOwnership,
            coordinators: coordinators.sorted { $0.label < $1.label })
        settings.undoWindowMilliseconds = state.undoWindowMilliseconds
        let report = StatusReport.make(survey)
        settings.replicationChange = report.replicationChange
        settings.redundancyNotes = ReplicationSurvey(state).notes(report)
        return settings
    }

    private func set(_ body: [UInt8]) async throws -> ClusterSettings {
        let name: String
        let value: String
        var command: ProtoSystemCommand.OneOf_Kind
        let change = try Self.change(in: body)
        switch change {
        case .repairDelay(let delay):
            (name, value) = ("REPAIR_DELAY", DurationText.format(.milliseconds(delay)))
            command = .setRepairDelay(.with { $0.delayMs = delay })
        case .undoWindow(let window):
            (name, value) = ("UNDO_WINDOW", UndoWindow.format(window))
            command = .setUndoWindow(.with { $0.windowMs = window })
        case .blockPublicAccess(let isBlocked):
            (name, value) = ("BLOCK_PUBLIC_ACCESS", "\(isBlocked)")
            command = .setPublicAccessBlocked(.with { $0.isBlocked = isBlocked })
        case .defaultOwnership(let ownership):
            name = "DEFAULT_OBJECT_OWNERSHIP"
            value = ownership?.rawValue ?? "none"
            command = .setDefaultOwnership(.with { $0.ownership = ownership?.rawValue ?? "" })
        case .replicationFactor(let factor, _):
            (name, value) = ("REPLICATION_FACTOR", "\(factor)")
            command = .raiseReplication(.with { $0.factor = UInt32(factor) })
        }
        if case .replicationFactor(let factor, let isForced) = change {
            // A node that has just become ready may not have reported its free space yet.
            _ = await context.follower.wait(atMost: Self.newNodeWait) {
                factor < $0.targetReplicationFactor
                    || ReplicationSurvey($0).refusal(of: factor) == nil
            }
            let state = try await context.surveyWithLeader().state
            if factor < state.targetReplicationFactor {
                command = .raiseReplication(
                    .with { ($0.factor, $0.mayLower) = (UInt32(factor), true) })
            }
            if let refusal = ReplicationSurvey(state).refusal(of: factor, isForced: isForced) {
                throw S3Error(.invalidRequest, "Nothing was changed: \(refusal).")
            }
        }
        let revision = try await context.system.propose(command)
        context.logger.notice("\(name) changed by an operator", metadata: ["value": "\(value)"])
        try await context.waitUntilInEffect(revision)
        if case .undoWindow(let window) = change {
            // The ranges' leaders would pass it on only after the response.
            let change = ProtoChangeHistory.ClusterWindow.with {
                ($0.windowMs, $0.revision) = (window, revision)
            }
            for range in context.follower.state.ranges {
                try await context.objects.changeHistory(
                    of: range.startBucket, .clusterWindow(change))
            }
        }
        return try await show()
    }

    static func change(in body: [UInt8]) throws -> Change {
        let change = try adminAPI.settings.set.decode(body)
        let name = change.canonicalName
        if fixedNames.contains(name) {
            throw S3Error(.invalidRequest, "\(name) is fixed when the cluster forms.")
        }
        switch name {
        case "REPAIR_DELAY": return .repairDelay(milliseconds: try repairDelay(change.value))
        case "UNDO_WINDOW":
            guard let window = UndoWindow.parse(change.value) else {
                throw S3Error(
                    .invalidRequest,
                    "UNDO_WINDOW must be \(UndoWindow.rule); "
                        + "'\(change.value.prefix(100).printable)' is not.")
            }
            return .undoWindow(milliseconds: window)
        case "BLOCK_PUBLIC_ACCESS":
            guard let isBlocked = Bool(change.value.lowercased()) else {
                throw S3Error(
                    .invalidRequest,
                    "BLOCK_PUBLIC_ACCESS must be true or false; '\(change.value.printable)' is not."
                )
            }
            return .blockPublicAccess(isBlocked)
        case "DEFAULT_OBJECT_OWNERSHIP": return .defaultOwnership(try ownership(change.value))
        case "REPLICATION_FACTOR":
            guard let factor = Int(change.value), (1...Limits.replicationFactorMax).contains(factor)
            else {
                throw S3Error(
                    .invalidRequest,
                    "REPLICATION_FACTOR must be a number from 1 to \(Limits.replicationFactorMax); "
                        + "'\(change.value.prefix(100).printable)' is not.")
            }
            return .replicationFactor(factor, isForced: change.force == true)
        default:
            throw S3Error(
                .invalidRequest,
                "'\(change.name.printable)' is not a cluster-wide setting; only REPAIR_DELAY, "
                    + "REPLICATION_FACTOR, UNDO_WINDOW, BLOCK_PUBLIC_ACCESS and "
                    + "DEFAULT_OBJECT_OWNERSHIP can be changed here. Each node reads its other "
                    + "settings when it starts.")
        }
    }

    private static func ownership(_ text: String) throws(S3Error) -> ObjectOwnership? {
        let all = ObjectOwnership.allCases
        let name = text.lowercased()
        if name == "none" { return nil }
        if let known = all.first(where: { $0.rawValue.lowercased() == name }) { return known }
        let names = all.map(\.rawValue).joined(separator: ", ")
        throw S3Error(
            .invalidRequest,
            "DEFAULT_OBJECT_OWNERSHIP must be \(names) or none; "
                + "'\(text.prefix(100).printable)' is not.")
    }

    /// - Returns: Milliseconds.
    private static func repairDelay(_ text: String) throws(S3Error) -> Int64 {
        let range = RepairDelay.milliseconds
        let low = Duration.milliseconds(range.lowerBound)
        let high = range.upperBound
        guard let delay = DurationText.parse(text),
            (low ... .milliseconds(high)).contains(delay)
        else {
            throw S3Error(
                .invalidRequest,
                "REPAIR_DELAY must be a duration from \(DurationText.format(low)) to "
                    + "\(DurationText.format(.milliseconds(high))), such as 30m; "
                    + "'\(text.printable)' is not.")
        }
        return Int64(delay.wholeMilliseconds)
    }
}
