import ClusterClient
import ClusterView
import Core
import Messages
import ObjectStore

/// Changes the erasure policy and converts buckets, in place of the gateways' background job. It
/// takes no lease, and does not wait for a healthy cluster: safety must not depend on either.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedConverter: @unchecked Sendable {
    private static let profiles = ["2+1", "3+2"].map { ErasureProfile($0) }

    private let time: SimulatedTime
    private let clocks: SimulatedClocks
    private let operatorClient: OperatorClient
    private var isStopped = false
    private(set) var hasFinishedPolicies = false
    private(set) var runningCount = 0
    private(set) var lastFailure: String?

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode]) {
        self.time = time
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: nodes)
    }

    /// Its loops have no limit: ``ErasureWorkload`` fails a run in which they do not end.
    func start() {
        runningCount = 2
        Task {
            await self.applyPolicies()
            self.runningCount -= 1
        }
        Task {
            while !self.isStopped { await self.interfere() }
            self.runningCount -= 1
        }
    }

    /// One more pass then brings all buckets to the last policy.
    func stop() { isStopped = true }

    /// Gives one bucket of the archive a profile of its own.
    func recodeArchiveBucket() async {
        guard let bucket = buckets(archived: true).randomElement(using: &time.random) else {
            return
        }
        let profile = ErasureProfile("2+2")
        await set(profile, of: bucket)
        await convert([bucket], to: profile)
    }

    /// Half of the runs end with copies, and half return to a profile whose pool may be retiring.
    private func applyPolicies() async {
        var policies = Self.profiles.shuffled(using: &time.random) + [nil]
        if Bool.random(using: &time.random) { policies.append(policies[0]) }
        let archived = buckets(archived: true)
        for policy in policies {
            await set(policy)
            await convert(archived, to: policy)
            await sleep(1_000...12_000)
        }
        hasFinishedPolicies = true
        while runningCount > 1 { await sleep(500...500) }
        await convert(buckets(archived: false), to: policies[policies.count - 1])
    }

    /// Converts the clients' objects back and forth while they are overwritten, at times on two
    /// gateways at once.
    private func interfere() async {
        await sleep(100...1_500)
        guard let bucket = buckets(archived: false).randomElement(using: &time.random) else {
            return
        }
        let policy =
            Bool.random(using: &time.random) ? operatorClient.newestState?.erasureProfile : nil
        await withDiscardingTaskGroup { group in
            for _ in 0..<Int.random(in: 1...2, using: &time.random) {
                group.addTask { _ = await self.pass(over: bucket, to: policy) }
            }
        }
    }

    private func buckets(archived: Bool) -> [BucketID] {
        let states = operatorClient.gateways.compactMap { $0.follower?.state }
        return (states.max { $0.revision < $1.revision }?.bucketsByName ?? [:])
            .filter { $0.key.hasPrefix(ErasureWorkload.archiveName) == archived }
            .map { BucketID(rawValue: $0.value.id) }.sorted()
    }

    private func set(_ policy: ErasureProfile?, of bucket: BucketID? = nil) async {
        while true {
            let outcome = await operatorClient.propose {
                $0.setErasureCoding.bucket = bucket?.rawValue ?? 0
                $0.setErasureCoding.profile = UInt32(policy?.code ?? 0)
            }
            if outcome == .some(.none) { return }
            lastFailure = "setting the policy: \(String(describing: outcome))"
            await sleep(500...500)
        }
    }

    private func convert(_ buckets: [BucketID], to policy: ErasureProfile?) async {
        for bucket in buckets {
            while await !pass(over: bucket, to: policy) { await sleep(500...1_500) }
        }
    }

    /// - Returns: Whether no chunk was skipped or outdated.
    private func pass(over bucket: BucketID, to policy: ErasureProfile?) async -> Bool {
        guard let gateway = operatorClient.gateways.randomElement(using: &time.random),
            let objects = gateway.objects, let follower = gateway.follower
        else { return false }
        let conversion = Conversion(
            objects: objects, owners: RemoteSalvageClient(pool: gateway.pool, follower: follower))
        do {
            let totals = try await conversion.convertAll(in: bucket, to: policy)
            if totals.skipped > 0 { lastFailure = "conversion skipped \(totals.skipped) chunks" }
            return totals.skipped == 0 && totals.outdated == 0
        } catch ObjectStoreError.noSuchBucket {
            return true
        } catch {
            lastFailure = "conversion: \(error)"
            return false
        }
    }

    private func sleep(_ milliseconds: ClosedRange<Int>) async {
        let span = Int.random(in: milliseconds, using: &time.random)
        try? await clocks.sleep(for: .milliseconds(span))
    }
}
