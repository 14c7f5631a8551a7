import Coordinator
import Core
import Logging
import Synchronization
import Telemetry

/// The metrics of a coordinator's Raft groups and of its replicas of the catalogue. What needs the
/// disk is sampled in the background, so that a scrape never waits for it.
final class ConsensusMetrics: Sendable {
    private typealias Sample = MetricRegistry.Sample

    private static let sampleInterval = Duration.seconds(5)
    /// The slots of ``LatencyCounts`` that become buckets: 128 µs to about 17 s.
    private static let bucketSlots = 7...24

    private let base: NodeBase
    private let opened = AsyncStream.makeStream(
        of: RaftHost.self, bufferingPolicy: .bufferingNewest(1))
    private let replicas = Mutex<[Sample]>([])

    init(_ base: NodeBase) { self.base = base }

    /// To be called once, when the node has opened its groups.
    func observe(_ host: RaftHost) {
        base.metrics.add { [self] in
            Self.samples(of: host.metrics) + host.groupMetrics.flatMap(Self.samples)
                + replicas.withLock { $0 }
        }
        opened.continuation.yield(host)
    }

    /// Samples the replicas until cancelled.
    func run() async {
        guard let host = await opened.stream.first(where: { _ in true }) else { return }
        repeat {
            var samples: [Sample] = []
            for range in host.ranges where !Task.isCancelled {
                do {
                    let usage = try await host.usage(of: range)
                    samples += Self.samples(of: usage, in: range, now: base.clocks.wall)
                } catch {
                    // Its series are absent meanwhile. The host reports a damaged replica itself.
                    base.logger.debug(
                        "cannot sample a catalogue replica",
                        metadata: ["group": "\(range)", "error": "\(error)"])
                }
            }
            replicas.withLock { $0 = samples }
        } while (try? await base.clocks.tick(every: Self.sampleInterval)) != nil
    }

    private static func samples(
        of usage: ReplicaUsage, in range: RangeID, now: WallTime
    ) -> [Sample] {
        let labels = [("range", "\(range)")]
        let size = Sample("catalogue.size.bytes", labels, usage.fileBytes)
        guard let rows = usage.rows else { return [size] }
        let age = usage.oldestGarbage.map { max(0, now.milliseconds - $0.milliseconds) / 1000 }
        let history = usage.history ?? .init()
        let complete =
            history.completeUs == 0
            ? 0 : max(0, now.milliseconds - history.completeUs / 1000) / 1000
        return [
            size,
            Sample("catalogue.objects", labels, rows.objectCount),
            Sample("catalogue.object.bytes", labels, rows.objectBytes),
            Sample("catalogue.uploads", labels, rows.uploadCount),
            Sample("garbage.queue.entries", labels, rows.garbageCount),
            Sample("garbage.oldest.age.seconds", labels, age ?? 0),
            Sample("undo.versions", labels, history.versions),
            Sample("undo.bytes", labels, history.bytes),
            Sample("undo.complete.seconds", labels, complete),
        ]
    }

    private static func samples(of group: RaftGroupMetrics) -> [Sample] {
        let labels = [("range", "\(group.range)")]
        let progress = group.progress
        let applyLag = progress.commitIndex - min(progress.commitIndex, progress.appliedIndex)
        var samples = [
            Sample("raft.leader", labels, group.isLeader ? 1 : 0),
            Sample("raft.has.leader", labels, group.hasLeader ? 1 : 0),
            Sample("raft.term", labels, group.term),
            Sample("raft.voters", labels, group.voterCount),
            Sample("raft.commit.index", labels, progress.commitIndex),
            Sample("raft.applied.index", labels, progress.appliedIndex),
            Sample("raft.apply.lag.entries", labels, applyLag),
            Sample("raft.elections", labels, progress.elections, isCounter: true),
            Sample("raft.leader.changes", labels, progress.leaderChanges, isCounter: true),
        ]
        if group.isLeader, let lag = progress.replicationLag {
            samples.append(Sample("raft.replication.lag.entries", labels, lag))
        }
        return samples
    }

    private static func samples(of host: RaftHostMetrics) -> [Sample] {
        var all = [
            Sample("raft.log.syncs", [], host.syncLatency.count, isCounter: true),
            Sample("raft.proposals", [], host.proposeLatency.count, isCounter: true),
            Sample("raft.messages.dropped", [], host.messagesDropped, isCounter: true),
            Sample("raft.requests.refused", [], host.requestsRefused, isCounter: true),
            Sample("raft.lease.reads", [], host.leaseReads, isCounter: true),
            Sample("catalogue.comparisons", [], host.comparisons, isCounter: true),
            Sample("catalogue.differences", [], host.differences, isCounter: true),
            Sample("catalogue.rebuilds", [], host.rebuilds, isCounter: true),
        ]
        all += samples(named: "raft.log.sync", of: host.syncLatency)
        all += samples(named: "raft.proposal", of: host.proposeLatency)
        if let diskSpace = host.diskSpace {
            all.append(Sample("catalogue.disk.free.bytes", [], diskSpace.freeBytes))
            all.append(Sample("catalogue.disk.reserved.bytes", [], diskSpace.reservedBytes))
        }
        return all
    }

    /// A histogram, the total time and the 99th percentile.
    static func samples(named name: String, of latency: LatencyCounts) -> [MetricRegistry.Sample] {
        let total = Double(latency.totalMicroseconds)
        let p99 = Double(latency.quantile(0.99))
        let first = bucketSlots.lowerBound
        let last = bucketSlots.upperBound
        var counts = Array(latency.counts[bucketSlots])
        counts[0] += latency.counts[..<first].reduce(0, +)
        counts.append(latency.counts[(last + 1)...].reduce(0, +))
        let histogram = MetricValue.histogram(
            bounds: bucketSlots.map { Double(1 << $0) / 1e6 }, counts: counts, sum: total / 1e6)
        return [
            Sample(name + ".duration.seconds", [], value: histogram),
            Sample(name + ".seconds", [], total / 1e6, isCounter: true),
            Sample(name + ".seconds.p99", [], p99 / 1e6),
        ]
    }
}
