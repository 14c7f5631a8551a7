import Foundation
import Testing

@testable import Telemetry

/// Checks the descriptions, and generates docs/reference/metrics.md from them.
/// Tests/System/cluster/test_metrics.py compares that page with what running nodes export.
@Suite struct MetricDescriptionTests {
    private static let path = URL.currentDirectory()
        .appendingPathComponent("docs/reference/metrics.md")
    private static let command = "REWRITE=1 scripts/check Node MetricDescription"

    private static var page: String {
        var text = """
            # Metrics reference

            This page is generated from the descriptions that `/metrics` serves as HELP. To \
            regenerate it, run
            `\(command)`.

            Every series also has the label `node`, the node's `NODE_ID`. Counters start at 0 with \
            the process.
            [Metrics](../operate/metrics.md) explains how to scrape and aggregate them.

            """
        for section in MetricDescriptions.sections {
            text += "\n## \(section.title)\n\n\(section.scope)\n\n"
            text += "| metric | type | meaning |\n|---|---|---|\n"
            for metric in section.metrics {
                let labels =
                    metric.labels.isEmpty ? "" : "{\(metric.labels.joined(separator: ","))}"
                text += "| `\(metric.name)\(labels)` | \(metric.kind) | \(metric.help) |\n"
            }
        }
        return text
    }

    @Test func `the reference page is current`() throws {
        if ProcessInfo.processInfo.environment["REWRITE"] != nil {
            try Self.page.write(to: Self.path, atomically: true, encoding: .utf8)
        }
        let text = try String(contentsOf: Self.path, encoding: .utf8)
        #expect(text == Self.page, "regenerate it: \(Self.command)")
    }

    @Test func `names are unique and help needs no escaping`() {
        let all = MetricDescriptions.sections.flatMap(\.metrics)
        #expect(all.count == MetricDescriptions.byName.count)
        for metric in all {
            #expect(MetricName.name(metric.name) == metric.name)
            #expect(metric.name.hasSuffix("_total") == (metric.kind == .counter), "\(metric.name)")
            #expect(metric.help.hasSuffix("."), "\(metric.name)")
            #expect(!metric.help.contains { "\\\n|".contains($0) }, "\(metric.name)")
        }
    }
}
