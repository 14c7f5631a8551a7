import Core

/// The S3 operation that a phase of the benchmark measures.
package enum BenchOperation: String, CaseIterable, Sendable, Codable {
    case put, get, head, list, mix, delete

    /// Whether its cost depends on the object size.
    package var dependsOnSize: Bool { self != .list }

    static let listKeys = 100
}

/// One phase: an operation on objects of one size.
package struct BenchPhase: Sendable {
    package var operation: BenchOperation
    package var objectBytes: Int
    package var connections: Int
    var warmUp: Duration
    var duration: Duration
    /// Ends the phase early after this many operations. Used to fill the bucket.
    var countMax: Int?

    package init(
        operation: BenchOperation, objectBytes: Int, connections: Int, warmUp: Duration,
        duration: Duration, countMax: Int? = nil
    ) {
        self.operation = operation
        self.objectBytes = objectBytes
        self.connections = connections
        self.warmUp = warmUp
        self.duration = duration
        self.countMax = countMax
    }
}

/// The counts and latencies that one lane recorded during a phase.
struct BenchTally: Sendable {
    var done = 0
    var bytes = 0
    /// By status; 0: the connection broke.
    var failures: [Int: Int] = [:]
    /// The latency histogram: request counts by nanoseconds from the first byte sent to the last
    /// received.
    var nanoseconds: [UInt64: UInt64] = [:]
}
