import AdminAPI
import ClusterView
import Core
import Messages

/// The state of conversion in all ranges, and what follows from it. Pure.
struct ConversionSurvey: Sendable {
    static let retryMilliseconds: Int64 = 10 * 60_000
    private static let skippedListedMax = 20

    let state: ClusterState
    let control: ProtoConversionControl
    var queues: [RangeID: ProtoConversionQueue] = [:]
    private let overrides: [ProtoBucketProfile]
    /// The codes of the profiles that the policy asks for, and that cannot be written now.
    private let blocked: [UInt32]

    init(state: ClusterState, control: ProtoConversionControl) {
        self.state = state
        self.control = control
        overrides = state.bucketsByName.values.filter(\.hasErasureProfile).sorted { $0.id < $1.id }
            .map { bucket in .with { ($0.bucket, $0.profile) = (bucket.id, bucket.erasureProfile) }
            }
        blocked = Set(overrides.map(\.profile) + [UInt32(state.erasureProfile?.code ?? 0)]).sorted()
            .filter { !ConversionBlockers(state: state).canWrite(ErasureProfile(code: $0)) }
    }

    func query(at now: WallTime) -> ProtoGetConversionQueue {
        var query = ProtoGetConversionQueue()
        // A resume by a clock that is ahead must not make new failures due at once.
        let resumed = control.resumedMs <= now.milliseconds ? control.resumedMs : 0
        query.retryBeforeMs = max(now.milliseconds - Self.retryMilliseconds, resumed)
        query.blockedProfiles = blocked.reduce(0) { $0 | 1 << $1 }
        return query
    }

    private var ordered: [(key: RangeID, value: ProtoConversionQueue)] {
        queues.sorted { $0.key < $1.key }
    }

    /// The ranges whose copy of the policy differs, each with the one that it should have.
    var outdatedPolicies: [(range: RangeID, policy: ProtoConversionPolicy)] {
        let byRange = Dictionary(grouping: overrides) {
            state.range(of: BucketID(rawValue: $0.bucket))
        }
        return ordered.compactMap { range, queue in
            var policy = queue.policy
            policy.profile = UInt32(state.erasureProfile?.code ?? 0)
            policy.overrides = byRange[range] ?? []
            if policy == queue.policy { return nil }
            policy.revision = state.revision
            return (range, policy)
        }
    }

    var dueTasks: [(range: RangeID, task: ProtoConversionTask)] {
        ordered.flatMap { range, queue in queue.due.map { (range, $0) } }
    }

    var canRun: Bool {
        !control.isPaused && !dueTasks.isEmpty && ConversionBlockers(state: state).reason == nil
    }

    private func total(_ field: (ProtoConversionQueue) -> UInt64) -> UInt64 {
        queues.values.reduce(0) { $0 &+ field($1) }
    }

    /// - Parameter failure: Why this gateway's last attempt failed, if none has succeeded since.
    func status(failure: String? = nil) -> ConversionStatus {
        var status = ConversionStatus()
        (status.isPaused, status.bytesPerSecond) = (control.isPaused, control.rateLimit)
        status.remainingBytes = total(\.remainingBytes)
        status.examinedBytes = total(\.examinedBytes)
        status.convertedChunks = total(\.convertedChunks)
        status.convertedBytes = total(\.convertedBytes)
        (status.skippedObjects, status.skipped) = (total(\.failedCount), skipped)
        let isReady = !dueTasks.isEmpty || !outdatedPolicies.isEmpty
        let hasWork = isReady || total(\.taskCount) > status.skippedObjects
        status.isComplete = !hasWork && status.skippedObjects == 0
        if control.isPaused {
            status.state = .paused
        } else if hasWork {
            status.reason =
                ConversionBlockers(state: state).reason ?? (isReady ? failure : blockedReason)
            status.state = status.reason == nil ? .running : .waiting
        }
        status.gateway = NodeID(bytes: control.owner).flatMap { state.nodes[$0]?.name }
        status.summary = Self.summary(of: status)
        return status
    }

    private var blockedReason: String {
        for profile in blocked.map({ ErasureProfile(code: $0) }) {
            if let text = ConversionBlockers(state: state).spaceShortage(for: profile) {
                return text
            }
        }
        let names = blocked.map { ErasureProfile(code: $0)?.description ?? "copies" }
        return "no partition for \(names.joined(separator: " or ")) has all its storage nodes "
            + "accepting writes; see `dstnode status`"
    }

    private var skipped: [ConversionStatus.Skipped] {
        ordered.flatMap(\.value.failed).prefix(Self.skippedListedMax).map { task in
            ConversionStatus.Skipped(
                bucket: state.bucketsByName.values.first { $0.id == task.bucket }?.name
                    ?? "(deleted)", key: String(decoding: task.key, as: UTF8.self),
                reason: task.failure)
        }
    }

    private static func summary(of status: ConversionStatus) -> String {
        var parts = [status.isComplete && !status.isPaused ? "complete" : status.state.rawValue]
        if status.remainingBytes > 0 {
            parts.append("~\(ByteSize.format(status.remainingBytes)) left to examine")
        }
        if status.skippedObjects > 0 {
            parts.append("unreadable objects skipped: \(status.skippedObjects)")
        }
        return "conversion: " + parts.joined(separator: ", ")
            + (status.reason.map { ": \($0)" } ?? "")
    }
}

extension ProtoConversionControl {
    /// Bytes per second; `nil`: unlimited.
    var rateLimit: Int? {
        if bytesPerSecond == 0 { return ConversionService.defaultBytesPerSecond }
        return bytesPerSecond < Int.max ? Int(bytesPerSecond) : nil
    }
}
