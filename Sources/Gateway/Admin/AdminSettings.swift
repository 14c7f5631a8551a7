import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import S3

/// Shows the cluster-wide settings, and changes those that are not fixed.
struct AdminSettings: AdminRoute {
    enum Change: Equatable {
        case repairDelay(milliseconds: Int64)
        case blockPublicAccess(Bool)
        case defaultOwnership(ObjectOwnership?)
    }

    private static let fixedNames = ["CLUSTER_NAME", "REPLICATION_FACTOR", "METADATA_RANGES"]

    private let context: AdminContext

    init(_ context: AdminContext) { self.context = context }

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        switch (exchange.head.method, exchange.head.path) {
        case ("GET", AdminPaths.settings): try AdminApplication.json(try await show())
        case ("POST", AdminPaths.settings): try AdminApplication.json(try await set(body))
        default: nil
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
                        label: node.label, repairDelayMilliseconds: $0.repairDelayMs)
            }
        }
        return ClusterSettings(
            clusterName: state.clusterName, replicationFactor: state.replicationFactor,
            metadataRanges: state.ranges.count,
            repairDelayMilliseconds: state.repairDelayMilliseconds,
            blockPublicAccess: state.blocksPublicAccess,
            defaultObjectOwnership: state.defaultObjectOwnership.isEmpty
                ? "none" : state.defaultObjectOwnership,
            coordinators: coordinators.sorted { $0.label < $1.label })
    }

    private func set(_ body: [UInt8]) async throws -> ClusterSettings {
        let name: String
        let value: String
        let command: ProtoSystemCommand.OneOf_Kind
        var version = FeatureVersion.recovery
        switch try Self.change(in: body) {
        case .repairDelay(let delay):
            (name, value) = ("REPAIR_DELAY", DurationText.format(.milliseconds(delay)))
            command = .setRepairDelay(.with { $0.delayMs = delay })
        case .blockPublicAccess(let isBlocked):
            (name, value) = ("BLOCK_PUBLIC_ACCESS", "\(isBlocked)")
            command = .setPublicAccessBlocked(.with { $0.isBlocked = isBlocked })
        case .defaultOwnership(let ownership):
            (name, value) = ("DEFAULT_OBJECT_OWNERSHIP", ownership?.rawValue ?? "none")
            command = .setDefaultOwnership(.with { $0.ownership = ownership?.rawValue ?? "" })
            version = FeatureVersion.interoperability
        }
        try await context.require(version, for: "Changing \(name)")
        let revision = try await context.system.propose(command)
        context.logger.notice("\(name) changed by an operator", metadata: ["value": "\(value)"])
        try await context.waitUntilInEffect(revision)
        return try await show()
    }

    static func change(in body: [UInt8]) throws(S3Error) -> Change {
        guard let change = try? JSONDecoder().decode(SettingChange.self, from: Data(body)) else {
            throw S3Error(.invalidRequest, "The body must be {\"name\": TEXT, \"value\": TEXT}.")
        }
        // As in the environment, the configuration file or a flag.
        let name = change.name.uppercased().replacing("-", with: "_")
        if fixedNames.contains(name) {
            throw S3Error(.invalidRequest, "\(name) is fixed when the cluster forms.")
        }
        switch name {
        case "REPAIR_DELAY": return .repairDelay(milliseconds: try repairDelay(change.value))
        case "BLOCK_PUBLIC_ACCESS":
            guard let isBlocked = Bool(change.value.lowercased()) else {
                throw S3Error(
                    .invalidRequest,
                    "BLOCK_PUBLIC_ACCESS must be true or false; '\(change.value.printable)' is not."
                )
            }
            return .blockPublicAccess(isBlocked)
        case "DEFAULT_OBJECT_OWNERSHIP": return .defaultOwnership(try ownership(change.value))
        default:
            throw S3Error(
                .invalidRequest,
                "'\(change.name.printable)' is not a cluster-wide setting; only REPAIR_DELAY, "
                    + "BLOCK_PUBLIC_ACCESS and DEFAULT_OBJECT_OWNERSHIP can be changed here. Each "
                    + "node reads its other settings when it starts.")
        }
    }

    private static func ownership(_ text: String) throws(S3Error) -> ObjectOwnership? {
        let (all, name) = (ObjectOwnership.allCases, text.lowercased())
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
        let (low, high) = (Duration.milliseconds(range.lowerBound), range.upperBound)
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
