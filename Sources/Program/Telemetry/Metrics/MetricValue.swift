/// The value of one series at the time of a scrape.
package enum MetricValue: Equatable, Sendable {
    /// A count that the registry keeps itself.
    case count(Int64)
    case counter(Double)
    case gauge(Double)
    /// `counts` is not cumulative, and has one more element than `bounds`, for `+Inf`.
    case histogram(bounds: [Double], counts: [UInt64], sum: Double)

    var kind: MetricDescription.Kind {
        switch self {
        case .count, .counter: .counter
        case .gauge: .gauge
        case .histogram: .histogram
        }
    }

    /// - Parameter labels: In braces, and at least one.
    func write(name: String, labels: String, to text: inout String) {
        switch self {
        case .count(let count): text += "\(name)\(labels) \(count)\n"
        case .counter(let value), .gauge(let value): text += "\(name)\(labels) \(value)\n"
        case .histogram(let bounds, let counts, let sum):
            let bucket = "\(name)_bucket\(labels.dropLast()),le=\""
            var total: UInt64 = 0
            for (index, count) in counts.enumerated() {
                total += count
                text += bucket
                text += index < bounds.count ? bounds[index].description : "+Inf"
                text += "\"} \(total)\n"
            }
            text += "\(name)_sum\(labels) \(sum)\n\(name)_count\(labels) \(total)\n"
        }
    }
}
