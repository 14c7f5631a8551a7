import AdminAPI
import Coordinator
import Testing

@testable import NodeAssembly
@testable import Telemetry

/// Conversions of what other modules report into samples.
@Suite struct MetricSourceTests {
    private func lines(_ samples: [MetricRegistry.Sample]) -> [String] {
        let registry = MetricRegistry(node: "n")
        registry.add { samples }
        return registry.text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map(String.init)
    }

    @Test func `latencies outside the buckets are counted in the first and the last`() {
        var latency = LatencyCounts()
        for micros in [1, 127, 129, 20_000_000, 99_999_743] as [UInt64] {
            latency.add(microseconds: micros)
        }
        let lines = lines(ConsensusMetrics.samples(named: "x", of: latency))
        for (bound, count) in [("0.000128", 2), ("0.000256", 3), ("16.777216", 3), ("+Inf", 5)] {
            let line = #"dst_x_duration_seconds_bucket{node="n",le="\#(bound)"} \#(count)"#
            #expect(lines.contains(line))
        }
        #expect(lines.contains(#"dst_x_duration_seconds_sum{node="n"} 120.0"#))
        #expect(lines.contains(#"dst_x_seconds_total{node="n"} 120.0"#))
    }

    @Test func `without a quorum, unknown metrics are omitted`() {
        var report = ClusterReport(
            cluster: "", name: "", epoch: 0, replicationFactor: 3, nodes: [], ranges: [],
            partitions: .init(total: 4096, moving: 0, underReplicated: 0),
            problems: [.init(.quorumLost, "the quorum is lost")])
        report.isStale = true
        report.failuresTolerated = .init(coordinators: -1, storageNodes: nil)
        #expect(
            lines(GatewayMetrics.samples(of: report)) == [
                #"dst_cluster_problems{node="n"} 1.0"#,
                #"dst_failures_tolerated{node="n",role="coordinator"} -1.0"#,
            ])
    }

    @Test func `a process's status is read whatever its name`() throws {
        let fields = (4...52).map(String.init).joined(separator: " ")
        let stat = try #require(ProcessMetrics.Stat("7 (a) 1 (b) S \(fields)\n"))
        #expect(stat.cpuTicks == 14 + 15 && stat.threads == 20 && stat.startTicks == 22)
        #expect(stat.virtualBytes == 23 && stat.residentPages == 24)
        #expect(ProcessMetrics.Stat("7 (a) S 4 5") == nil)
        #expect(ProcessMetrics.Stat("") == nil)
    }
}
