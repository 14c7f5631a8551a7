import AdminAPI
import ClusterClient
import ClusterView
import Core
import Logging
import Maintenance
import Messages
import Placement
import S3

/// Shows and changes the erasure policy, and controls conversion.
struct AdminErasure: AdminHandlers {
    private static let bytesPerSecondMin = 64 << 10
    private static let poolWait = Duration.seconds(5)

    let context: AdminContext
    let conversion: ConversionService

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.erasure.show) { _ in try await show(isAfterChange: false) }
        router.on(adminAPI.erasure.set) {
            let notes = try await set($0.body(), isForced: $0.request.isForced)
            var report = try await show(isAfterChange: true)
            report.notes = notes + report.notes
            return report
        }
        router.on(adminAPI.erasure.pause) { _ in try await control(.isPaused(true), "paused") }
        router.on(adminAPI.erasure.resume) { _ in try await control(.isPaused(false), "resumed") }
        router.on(adminAPI.erasure.setRate) {
            let rate = try Self.rate($0.body().rate)
            let text = rate == .max ? "unlimited" : ByteSize.format(rate) + "/s"
            return try await control(.bytesPerSecond(UInt64(rate)), text)
        }
    }

    private func show(isAfterChange: Bool) async throws -> ErasurePolicyReport {
        let status: ConversionStatus
        do {
            status = try await conversion.currentStatus()
        } catch {
            throw S3Error(
                .serviceUnavailable,
                (isAfterChange ? "The change is committed. " : "")
                    + "The state of conversion cannot be read: \(error). See `dstnode status`.")
        }
        let state = context.follower.state
        let buckets = state.bucketsByName.values.filter(\.hasErasureProfile).map {
            ErasurePolicyReport.Bucket(
                name: $0.name, profile: Self.name(state.erasureProfile(of: $0)))
        }
        var report = ErasurePolicyReport(
            profile: Self.name(state.erasureProfile), buckets: buckets.sorted { $0.name < $1.name },
            conversion: status)
        report.notes = ErasurePolicyNotes(state: state).lines
        return report
    }

    /// - Returns: Notes for the operator.
    private func set(_ change: ErasurePolicyChange, isForced: Bool) async throws -> [String] {
        let setting = try Self.setting(of: change)
        var command = ProtoSetErasureCoding()
        if let name = change.bucket {
            let response = try await context.system.response(
                to: .getBucket(.with { $0.name = name }))
            try Self.check(response.failure, response.detail)
            command.bucket = response.bucket.id
        }
        let topology = try await context.surveyWithLeader().state.topology
        let profile = setting.flatMap(topology.resolve)
        if let refusal = profile.flatMap(topology.refusal), !(isForced && refusal.isOverridable) {
            throw S3Error(
                .invalidRequest,
                "Nothing was changed: \(refusal)."
                    + (refusal.isOverridable ? " --force accepts this risk." : ""))
        }
        if setting != nil { command.profile = UInt32(profile?.code ?? 0) }
        let result = try await context.system.result(of: .setErasureCoding(command))
        try Self.check(result.failure, result.detail)
        var metadata: Logger.Metadata = [
            "value": "\(setting == nil ? "inherit" : Self.name(profile))"
        ]
        if let name = change.bucket { metadata["bucket"] = "\(name)" }
        context.logger.notice("erasure coding changed by an operator", metadata: metadata)
        try await context.waitUntilInEffect(result.revision)
        // The report computes a profile's failure tolerance from its partitions, so wait for them.
        _ = await context.follower.wait(atMost: Self.poolWait) { !$0.pool(of: profile).isEmpty }
        guard setting == .auto, let refusal = topology.autoRefusal else { return [] }
        return ["auto chose copies: \(refusal)"]
    }

    private func control(_ change: ProtoControlConversion.OneOf_Change, _ value: String)
        async throws -> ErasurePolicyReport
    {
        try await context.system.propose(.controlConversion(.with { $0.change = change }))
        context.logger.notice("conversion changed by an operator", metadata: ["value": "\(value)"])
        return try await show(isAfterChange: true)
    }

    private static func check(_ failure: ProtoCatalogueFailure, _ detail: String) throws {
        if failure == .noSuchBucket { throw S3Error(.noSuchBucket) }
        try AdminCatalogue.check(failure, detail)
    }

    private static func name(_ profile: ErasureProfile?) -> String { profile?.description ?? "off" }

    /// - Returns: `nil` for a bucket that is to follow the cluster.
    private static func setting(of change: ErasurePolicyChange) throws(S3Error) -> ErasureSetting? {
        if let setting = ErasureSetting(change.profile) { return setting }
        if change.bucket != nil, change.profile.lowercased() == "inherit" { return nil }
        throw S3Error(
            .invalidRequest,
            "The profile must be one of \(ErasureSetting.choices), or inherit for a bucket; "
                + "'\(change.profile.prefix(100).printable)' is not.")
    }

    private static func rate(_ text: String) throws(S3Error) -> Int {
        if text.lowercased() == "unlimited" { return .max }
        let size = text.hasSuffix("/s") ? String(text.dropLast(2)) : text
        guard let rate = ByteSize.parse(size), rate >= bytesPerSecondMin else {
            throw S3Error(
                .invalidRequest,
                "The rate must be unlimited, or a size of at least "
                    + "\(ByteSize.format(bytesPerSecondMin)) such as 100MiB; "
                    + "'\(text.prefix(100).printable)' is not. To stop, run `dstnode erasure pause`."
            )
        }
        return rate
    }
}
