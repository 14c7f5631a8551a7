import ClusterClient
import Core
import Delivery
import Foundation
import Messages
import NIOCore
import ObjectStore

/// Changes versioned buckets that have a consumer, one request at a time in each, and expects every
/// acknowledged change at its target.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class DeliveryWorkload: Workload, @unchecked Sendable {
    private typealias Route = (bucket: BucketInfo, target: SimulatedTarget)

    private struct Change: Equatable {
        let kind: ProtoChangeKind
        let version: VersionID?
    }

    private static let existingObjects = 5
    private static let drainSeconds = 800
    private static let lifecycle = """
        <LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter/>
        <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>
        </NoncurrentVersionExpiration></Rule></LifecycleConfiguration>
        """

    let time: SimulatedTime
    let clocks: SimulatedClocks
    let monitor: ClusterMonitor
    let operatorClient: OperatorClient
    var runningCount = 0
    private let events: SimulatedTarget
    private let site: SimulatedTarget
    private var routes: [Route] = []
    private var acknowledged: [SimulatedTarget.Key: [Change]] = [:]
    private var keptVersions = 0
    private var isStopped = false

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode], _ monitor: ClusterMonitor) {
        self.time = time
        self.monitor = monitor
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: nodes)
        let usual = ChangeLogLimits.queueBytesDefault
        let least = ChangeLogLimits.queueBytes.lowerBound
        events = SimulatedTarget("events", .webhook, queueBytes: usual, time, monitor)
        site = SimulatedTarget("site", .s3, queueBytes: least, time, monitor)
        monitor.targets = [events.record.name: events, site.record.name: site]
    }

    var summary: String {
        "events: \(events.arrivals.values.joined().count), "
            + "replicas: \(site.arrivals.values.joined().count), unexpired: \(keptVersions), "
            + "overflow: \(site.hasOverflowed), leases: \(events.handlerCount + site.handlerCount)"
    }

    func prepare() async {
        for target in [events, site] {
            await propose("adding a target") { $0.putTarget.target = target.record }
        }
        for (name, target) in [("events-1", events), ("events-2", events), ("replicated", site)] {
            await retryUntilSuccess("creating \(name)") { gateway in
                do {
                    _ = try await gateway.createBucket(name, owner: "delivery")
                } catch {
                    guard error as? ObjectStoreError == .bucketAlreadyOwnedByYou else {
                        throw error
                    }
                }
                try await gateway.setVersioning(enabled: true, of: name)
                routes.append((try await gateway.bucket(name), target))
            }
        }
        for route in routes { await configure(route) }
    }

    func start(for milliseconds: Int) {
        for route in routes {
            spawn { [self] in
                while !isStopped {
                    await sleep(route.target === site ? 1...150 : 1...500)
                    if let gateway = anyGateway { await change(route, gateway) }
                }
            }
        }
        for target in [events, site] {
            spawn { [self] in
                await sleep(0...milliseconds / 4)
                target.isDown = true
                await sleep(milliseconds / 4...milliseconds / 2)
                target.isDown = false
            }
        }
    }

    func stop() { isStopped = true }

    func finish() async {
        var unfinished: String?
        for _ in 0..<Self.drainSeconds {
            do { unfinished = try await unfinishedWork() } catch { unfinished = "\(error)" }
            if unfinished == nil { break }
            await sleep(1_000...1_000)
        }
        if let unfinished { return monitor.failed("liveness: \(unfinished)") }
        for route in routes { checkArrivals(of: route) }
        for target in [events, site] {
            await propose("removing a target") { $0.deleteTarget.name = target.record.name }
        }
    }

    /// Versions whose write was never acknowledged must be replicated too.
    func readAll() async {
        for (bucket, target) in routes where target === site {
            await retryUntilSuccess("listing replicated versions") { gateway in
                let listed = try await gateway.listVersions(ListVersionsRequest(bucket: bucket))
                let replicas = site.arrivals.values.joined().map { VersionID(bytes: $0.version) }
                keptVersions = listed.versions.count
                for entry in listed.versions where !replicas.contains(entry.version) {
                    monitor.failed("the version \(entry.version) was never replicated")
                }
            }
        }
    }

    // MARK: Requests

    private func configure(_ route: Route) async {
        let isReplicated = route.target === site
        for _ in 0..<(isReplicated ? Self.existingObjects : 0) {
            await retryUntilSuccess("writing an existing object") { await change(route, $0) }
        }
        var spec = ProtoConsumerSpec(
            kind: isReplicated ? .replication : .notification, target: route.target.record,
            bucket: route.bucket)
        let kinds: [ProtoChangeKind] = [.put, .deleteMarker] + (isReplicated ? [] : [.delete])
        spec.rules = [.with { ($0.kinds, $0.includesExisting) = (kinds.bits, isReplicated) }]
        await retryUntilSuccess("adding a consumer") {
            try await $0.setConsumers([spec], kind: spec.kind, document: [1], of: route.bucket.id)
        }
        guard isReplicated else { return }
        await propose("storing lifecycle rules") {
            $0.changeBucketDocuments.bucket = route.bucket.id.rawValue
            $0.changeBucketDocuments.put = [
                .with { ($0.kind, $0.content) = (.lifecycle, Data(Self.lifecycle.utf8)) }
            ]
        }
    }

    /// A failed precondition means that an earlier attempt was applied.
    private func propose(_ what: String, _ fill: (inout ProtoSystemCommand) -> Void) async {
        await retryUntilSuccess(what) { _ in
            let failure = await operatorClient.propose(fill)
            guard failure == ProtoCatalogueFailure.none || failure == .preconditionFailed else {
                throw ObjectStoreError.slowDown(failure.map { "\($0)" } ?? "no response")
            }
        }
    }

    /// A third of the changes go to one key.
    private func change(_ route: Route, _ gateway: ObjectService) async {
        let name = "key-\(max(0, Int.random(in: -4...10, using: &time.random)))"
        let key = SimulatedTarget.Key(bucket: route.bucket.id.rawValue, name: Data(name.utf8))
        do {
            let address = ObjectAddress(bucket: route.bucket, key: try ObjectKey(name))
            let choice = Int.random(in: 0...5, using: &time.random)
            if choice == 0 {
                let marker = try await gateway.delete(address).version
                acknowledged[key, default: []].append(Change(kind: .deleteMarker, version: marker))
                return
            }
            let body = BufferSource(ByteBuffer(string: name))
            let version = try await gateway.put(PutRequest(address, length: name.count), body: body)
                .version
            acknowledged[key, default: []].append(Change(kind: .put, version: version))
            guard choice == 1, route.target === events else { return }
            _ = try await gateway.delete(
                ObjectAddress(bucket: route.bucket, key: address.key, version: version))
            acknowledged[key, default: []].append(Change(kind: .delete, version: version))
        } catch {
            switch error as? ObjectStoreError {
            case .slowDown, .uncertain: break
            default: monitor.failed("\(route.bucket.name)/\(name): \(error)")
            }
        }
    }

    // MARK: Checks

    private func unfinishedWork() async throws -> String? {
        guard let gateway = operatorClient.gateways.first, let catalogue = gateway.catalogue,
            let follower = gateway.follower, follower.isFresh
        else { return "no gateway is ready" }
        for consumer in try await ChangeLog(catalogue: catalogue, follower: follower).allConsumers()
        {
            let progress = consumer.progress
            let refused = progress.failed + progress.failedUnlisted
            guard consumer.backlog > 0 || refused > 0 || progress.hasScan else { continue }
            return "\(consumer.spec.bucketName) has \(consumer.backlog) queued and \(refused) "
                + "refused changes\(progress.hasScan ? ", and a scan" : "")"
        }
        let system = AdminCatalogue(catalogue: catalogue, clocks: gateway.clocks)
        let busy = try await system.query(.listTargets(.init())).targets.targets.first {
            !$0.lease.owner.isEmpty || !$0.health.failure.isEmpty
        }
        return busy.map { "the idle target \($0.target.name) has a holder or a failure" }
    }

    /// A refused version is replicated after newer ones, so only events must be in order.
    private func checkArrivals(of route: Route) {
        for (key, changes) in acknowledged where key.bucket == route.bucket.id.rawValue {
            let arrived = (route.target.arrivals[key] ?? []).map {
                Change(kind: $0.kind, version: VersionID(bytes: $0.version))
            }
            let name = "\(route.bucket.name)/\(String(decoding: key.name, as: UTF8.self))"
            if let missing = changes.first(where: { !arrived.contains($0) }) {
                monitor.failed("\(name): the acknowledged \(missing) never arrived")
            } else if route.target === events, arrived.filter(changes.contains) != changes {
                monitor.failed("\(name): events arrived in another order than their changes")
            }
        }
    }
}
