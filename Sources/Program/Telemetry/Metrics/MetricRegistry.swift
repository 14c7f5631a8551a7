import CoreMetrics
import Synchronization

/// Holds all metric series of one node, and renders them in Prometheus' text format. Each node has
/// its own registry, also when a dev cluster runs many nodes in one process.
package final class MetricRegistry: MetricsFactory {
    /// The most series that are registered at once. Further ones are not exported, so that a label
    /// with unbounded values loses metrics instead of exhausting memory.
    static let seriesMax = 10_000

    private struct Key: Hashable {
        let name: String
        let labels: String
    }

    /// A value that another component maintains, and that is read at each scrape.
    package struct Sample: Sendable {
        package let name: String
        let dimensions: [(String, String)]
        let value: MetricValue

        package init(_ label: String, _ dimensions: [(String, String)], value: MetricValue) {
            name = MetricName.name(label, suffix: value.kind == .counter ? "_total" : "")
            self.dimensions = dimensions
            self.value = value
        }

        package init(
            _ label: String, _ dimensions: [(String, String)], _ value: Double,
            isCounter: Bool = false
        ) {
            self.init(label, dimensions, value: isCounter ? .counter(value) : .gauge(value))
        }

        package init(
            _ label: String, _ dimensions: [(String, String)], _ value: some BinaryInteger,
            isCounter: Bool = false
        ) {
            self.init(label, dimensions, Double(value), isCounter: isCounter)
        }
    }

    package typealias Provider = @Sendable () -> [Sample]

    /// The labels that every series has.
    private let common: [(String, String)]
    private let series = Mutex<[Key: any MetricSeries]>([:])
    private let providers = Mutex<[Provider]>([])

    /// - Parameter node: `NODE_ID`; the label `node` of every series.
    /// - Parameter disk: The entry of `DATA_PATHS`; the label `disk` of every series.
    package init(node: String, disk: String? = nil) {
        common = [("node", node)] + (disk.map { [("disk", $0)] } ?? [])
    }

    /// Registers `provider`, which is called at each scrape for as long as the node runs.
    package func add(_ provider: @escaping Provider) { providers.withLock { $0.append(provider) } }

    /// For a node that has stopped in a process that continues.
    package func removeProviders() { providers.withLock { $0 = [] } }

    /// The text format, sorted. Providers must not block: a scrape waits for no disk and no peer.
    package var text: String { Self.text(of: [self]) }

    private typealias Families = [String: [(labels: String, value: MetricValue)]]

    private func collect(into families: inout Families) {
        for (key, series) in series.withLock({ $0 }) {
            families[key.name, default: []].append((key.labels, series.current))
        }
        let commonLabels = MetricName.labels(common)
        for sample in providers.withLock({ $0 }).flatMap({ $0() }) {
            let dimensions = sample.dimensions
            let labels = dimensions.isEmpty ? commonLabels : MetricName.labels(common + dimensions)
            families[sample.name, default: []].append((labels, sample.value))
        }
    }

    /// One exposition for several nodes, whose series differ in the label `node`.
    package static func text(of registries: [MetricRegistry]) -> String {
        var families: Families = [:]
        for registry in registries { registry.collect(into: &families) }
        var text = ""
        for (name, family) in families.sorted(by: { $0.key < $1.key }) {
            if let help = MetricDescriptions.byName[name]?.help {
                text += "# HELP \(name) \(help)\n"
            }
            text += "# TYPE \(name) \(family[0].value.kind.rawValue)\n"
            for (labels, value) in family.sorted(by: { $0.labels < $1.labels }) {
                value.write(name: name, labels: labels, to: &text)
            }
        }
        return text
    }

    private func find<Series: MetricSeries>(
        _ label: String, suffix: String = "", _ dimensions: [(String, String)],
        make: () -> Series
    ) -> Series {
        let key = Key(
            name: MetricName.name(label, suffix: suffix),
            labels: MetricName.labels(common + dimensions))
        return series.withLock { all in
            if let known = all[key] as? Series { return known }
            let new = make()
            // If the name has a series of another kind, or the registry is full, the new series
            // works but is not exported.
            if all[key] == nil, all.count < Self.seriesMax { all[key] = new }
            return new
        }
    }

    // MARK: MetricsFactory

    package func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        find(label, suffix: "_total", dimensions) { CounterSeries() }
    }

    package func makeMeter(label: String, dimensions: [(String, String)]) -> any MeterHandler {
        find(label, dimensions) { GaugeSeries() }
    }

    package func makeRecorder(
        label: String, dimensions: [(String, String)], aggregate: Bool
    ) -> any RecorderHandler {
        aggregate
            ? find(label, dimensions) { HistogramSeries(bounds: HistogramSeries.sizeBounds) }
            : find(label, dimensions) { GaugeSeries() }
    }

    package func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        find(label, suffix: "_seconds", dimensions) {
            HistogramSeries(bounds: HistogramSeries.secondsBounds)
        }
    }

    package func destroyCounter(_ handler: any CounterHandler) { remove(handler) }
    package func destroyMeter(_ handler: any MeterHandler) { remove(handler) }
    package func destroyRecorder(_ handler: any RecorderHandler) { remove(handler) }
    package func destroyTimer(_ handler: any TimerHandler) { remove(handler) }

    private func remove(_ handler: AnyObject) {
        series.withLock { all in
            if let key = all.first(where: { $0.value === handler })?.key { all[key] = nil }
        }
    }
}
