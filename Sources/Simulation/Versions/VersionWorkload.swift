import Core
import Foundation
import Messages
import ObjectStore

/// One ``VersionClient`` for each kind of bucket, and an operator who pauses lifecycle once.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class VersionWorkload: Workload, @unchecked Sendable {
    /// The length of a lifecycle day (`LIFECYCLE_DAY`).
    static let dayMilliseconds: Int64 = 4_000
    static let tag = ProtoTag.with { ($0.key, $0.value) = ("expire", "yes") }
    /// Implements ``KeyVersions/Rules``.
    private static let rules = """
        <LifecycleConfiguration>
        <Rule><ID>tagged</ID><Status>Enabled</Status>
        <Filter><And><Prefix>expiring/</Prefix><Tag><Key>expire</Key><Value>yes</Value></Tag></And>
        </Filter><Expiration><Days>1</Days></Expiration></Rule>
        <Rule><ID>cleanup</ID><Status>Enabled</Status><Filter><Prefix>expiring/</Prefix></Filter>
        <Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>
        <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>
        </NoncurrentVersionExpiration>
        <AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>
        </AbortIncompleteMultipartUpload></Rule>
        <Rule><ID>trim</ID><Status>Enabled</Status><Filter><Prefix>trimmed/</Prefix></Filter>
        <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>
        <NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule>
        </LifecycleConfiguration>
        """

    let time: SimulatedTime
    let clocks: SimulatedClocks
    let monitor: ClusterMonitor
    let sizes: [Int]
    let operatorClient: OperatorClient
    private(set) var clients: [VersionClient] = []
    private var buckets: [BucketID] = []
    /// Since when lifecycle is certainly paused, by the hold or because its rules are deleted.
    private(set) var pausedAt: Int64?
    private(set) var isStopped = false
    var runningCount = 0
    /// All faults are healed, so every request must succeed.
    var requiresSuccess = false
    /// By kind of event, for the report.
    var counts: [String: Int] = [:]

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode], _ monitor: ClusterMonitor, sizes: [Int]) {
        self.time = time
        self.monitor = monitor
        self.sizes = sizes
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: nodes)
    }

    var now: Int64 { SimulatedClocks.trueWall(at: time).milliseconds }

    var summary: String {
        counts.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: ", ")
    }

    /// Creates the buckets and their rules, and enables versioning in that of ``SimulatedClients``.
    func prepare() async {
        clients = VersionClient.Kind.allCases.map { VersionClient($0, self) }
        for client in clients {
            await retryUntilSuccess("creating \(client.bucket)") { [self] in
                buckets.append(try await client.createBucket($0))
            }
        }
        await retryUntilSuccess("enabling versioning") {
            try await $0.setVersioning(enabled: true, of: SimulatedClients.bucket)
        }
        await resume()
    }

    /// - Parameter milliseconds: How long the faults last.
    func start(for milliseconds: Int) {
        for client in clients {
            spawn { [self] in
                while !isStopped {
                    await sleep(1...400)
                    if let gateway = anyGateway { await client.step(gateway) }
                }
            }
        }
        spawn { [self] in
            await sleep(0...milliseconds / 2)
            if await pause() { pausedAt = now }
            await sleep(milliseconds / 8...milliseconds / 4)
            pausedAt = nil
            // `finish` repeats what fails here.
            _ = await releaseHold()
            for bucket in buckets { _ = await putRules(of: bucket) }
        }
    }

    func stop() { isStopped = true }

    /// After the faults: lifecycle must catch up with everything that is due.
    func finish() async {
        await resume()
        for client in clients { await client.expectExpiry() }
    }

    /// Every version that must exist is listed and reads back.
    func readAll() async {
        requiresSuccess = true
        for client in clients { await client.readAll() }
    }

    // MARK: The operator

    /// - Returns: Whether it certainly took effect.
    private func pause() async -> Bool {
        guard Bool.random(using: &time.random) else {
            counts["holds"] = 1
            return await succeeds { $0.setHold.reason = "simulation" }
        }
        for bucket in buckets {
            let isDeleted = await succeeds {
                $0.changeBucketDocuments.bucket = bucket.rawValue
                $0.changeBucketDocuments.delete = [.lifecycle]
            }
            guard isDeleted else { return false }
        }
        counts["rule deletions"] = 1
        return true
    }

    private func resume() async {
        await retryUntilSuccess("releasing the hold") { [self] _ in
            guard await releaseHold() else { throw ObjectStoreError.slowDown("no response") }
        }
        for bucket in buckets {
            await retryUntilSuccess("storing lifecycle rules") { [self] _ in
                guard await putRules(of: bucket) else {
                    throw ObjectStoreError.slowDown("no response")
                }
            }
        }
    }

    private func releaseHold() async -> Bool {
        await succeeds { $0.releaseHold.timeline = operatorClient.newestState?.timeline ?? 0 }
    }

    private func putRules(of bucket: BucketID) async -> Bool {
        await succeeds {
            $0.changeBucketDocuments.bucket = bucket.rawValue
            $0.changeBucketDocuments.put = [
                .with { ($0.kind, $0.content) = (.lifecycle, Data(Self.rules.utf8)) }
            ]
        }
    }

    private func succeeds(_ fill: (inout ProtoSystemCommand) -> Void) async -> Bool {
        await operatorClient.propose(fill) == ProtoCatalogueFailure.none
    }
}
