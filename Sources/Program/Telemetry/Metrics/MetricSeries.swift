import CoreMetrics
import Synchronization

/// One time series: the state behind a swift-metrics handler. Thread-safe.
protocol MetricSeries: AnyObject, Sendable {
    var current: MetricValue { get }
}

/// A number that only grows.
final class CounterSeries: MetricSeries, CounterHandler {
    private let count = Atomic<Int64>(0)

    func increment(by amount: Int64) { count.wrappingAdd(amount, ordering: .relaxed) }
    func reset() { count.store(0, ordering: .relaxed) }

    var current: MetricValue { .count(count.load(ordering: .relaxed)) }
}

/// A number that goes up and down.
final class GaugeSeries: MetricSeries, MeterHandler, RecorderHandler {
    private let value = Mutex(0.0)

    func set(_ value: Int64) { set(Double(value)) }
    func set(_ value: Double) { self.value.withLock { $0 = value } }
    func increment(by amount: Double) { value.withLock { $0 += amount } }
    func decrement(by amount: Double) { value.withLock { $0 -= amount } }
    func record(_ value: Int64) { set(Double(value)) }
    func record(_ value: Double) { set(value) }

    var current: MetricValue { .gauge(value.withLock { $0 }) }
}

/// A histogram with exponentially growing bucket bounds.
final class HistogramSeries: MetricSeries, RecorderHandler, TimerHandler {
    /// Seconds: half a millisecond to a minute.
    static let secondsBounds = [
        0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60,
    ]
    /// Counts and bytes: 1 to 2^30.
    static let sizeBounds = (0...15).map { Double(1 << ($0 * 2)) }

    private struct State {
        var counts: [UInt64]
        var sum = 0.0
    }
    private let bounds: [Double]
    private let state: Mutex<State>

    init(bounds: [Double]) {
        self.bounds = bounds
        state = Mutex(State(counts: [UInt64](repeating: 0, count: bounds.count + 1)))
    }

    func recordNanoseconds(_ duration: Int64) { record(Double(duration) / 1e9) }
    func record(_ value: Int64) { record(Double(value)) }

    func record(_ value: Double) {
        let index = bounds.firstIndex { value <= $0 } ?? bounds.count
        state.withLock { state in
            state.counts[index] += 1
            state.sum += value
        }
    }

    var current: MetricValue {
        state.withLock { .histogram(bounds: bounds, counts: $0.counts, sum: $0.sum) }
    }
}
