import CoreMetrics
import Testing

@testable import Telemetry

@Suite struct MetricRegistryTests {
    @Test func `series are written as Prometheus reads them`() {
        let registry = MetricRegistry(node: "n1")
        let requests = registry.makeCounter(
            label: "s3.requests", dimensions: [("operation", "PutObject"), ("code", "200")])
        requests.increment(by: 3)
        registry.makeCounter(
            label: "s3.requests", dimensions: [("operation", "PutObject"), ("code", "200")]
        ).increment(by: 1)
        registry.makeMeter(label: "nodes", dimensions: [("state", "u\"p")]).set(Int64(5))
        registry.makeTimer(label: "raft.fsync", dimensions: []).recordNanoseconds(2_000_000)
        let text = registry.text
        #expect(text.contains("# TYPE dst_s3_requests_total counter\n"))
        let labels = #"{code="200",node="n1",operation="PutObject"}"#
        #expect(text.contains("dst_s3_requests_total\(labels) 4\n"))
        #expect(text.contains(#"dst_nodes{node="n1",state="u\"p"} 5.0"#))
        #expect(text.contains(#"dst_raft_fsync_seconds_bucket{node="n1",le="0.001"} 0"#))
        #expect(text.contains(#"dst_raft_fsync_seconds_bucket{node="n1",le="0.0025"} 1"#))
        #expect(text.contains(#"dst_raft_fsync_seconds_bucket{node="n1",le="+Inf"} 1"#))
        #expect(text.contains("dst_raft_fsync_seconds_count{node=\"n1\"} 1\n"))
    }

    @Test func `a metric has one HELP and one TYPE, in front of its series`() throws {
        let registry = MetricRegistry(node: "a\\b\nü")
        for range in ["system", "range-1"] {
            registry.add { [.init("raft.elections", [("range", range)], 2, isCounter: true)] }
        }
        let help = try #require(MetricDescriptions.byName["dst_raft_elections_total"]).help
        let expected = #"""
            # HELP dst_raft_elections_total \#(help)
            # TYPE dst_raft_elections_total counter
            dst_raft_elections_total{node="a\\b\nü",range="range-1"} 2.0
            dst_raft_elections_total{node="a\\b\nü",range="system"} 2.0

            """#
        #expect(registry.text == expected)
    }

    @Test func `unbounded label values cost no memory`() {
        let registry = MetricRegistry(node: "n1")
        for index in 0..<MetricRegistry.seriesMax + 100 {
            registry.makeCounter(label: "c", dimensions: [("i", "\(index)")]).increment(by: 1)
        }
        #expect(registry.text.split(separator: "\n").count == MetricRegistry.seriesMax + 1)
    }

    @Test func `a destroyed metric is no longer exported`() {
        let registry = MetricRegistry(node: "n1")
        let counter = registry.makeCounter(label: "gone", dimensions: [])
        #expect(registry.text.contains(#"dst_gone_total{node="n1"} 0"#))
        registry.destroyCounter(counter)
        #expect(registry.text.isEmpty)
    }
}
