/// What one metric means. `/metrics` takes its HELP lines from these, and a test generates
/// docs/reference/metrics.md from them.
struct MetricDescription: Sendable {
    enum Kind: String, Sendable {
        case counter, gauge, histogram
    }

    /// Metrics that the same nodes export.
    struct Section: Sendable {
        let title: String
        /// Which nodes export them and how to aggregate them; Markdown.
        let scope: String
        let metrics: [MetricDescription]
    }

    /// As exported, with `_total` for a counter.
    let name: String
    let kind: Kind
    /// Without `node`, which every series has.
    let labels: [String]
    /// One line.
    let help: String

    static func counter(_ name: String, by labels: String..., help: String) -> Self {
        Self(name: name, kind: .counter, labels: labels, help: help)
    }

    static func gauge(_ name: String, by labels: String..., help: String) -> Self {
        Self(name: name, kind: .gauge, labels: labels, help: help)
    }

    static func histogram(_ name: String, by labels: String..., help: String) -> Self {
        Self(name: name, kind: .histogram, labels: labels, help: help)
    }
}

/// Every metric that any role exports.
enum MetricDescriptions {
    static let sections = [
        node, process, discovery, requests, gateway, cluster, systemLeader, raft, catalogue,
        lifecycleRules, targets, deliveries,
        maintenance, storage, storageMaintenance,
    ]

    static let byName = Dictionary(
        sections.flatMap(\.metrics).map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
}
