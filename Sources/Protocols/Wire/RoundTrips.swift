import Core
import NIOCore
import Synchronization

/// Round-trip times to the nodes that a pool has connected to, measured with PING frames.
package final class RoundTrips: Sendable {
    /// Taking the minimum of this many samples filters out the time that a PING spent in queues.
    private static let samplesMax = 8

    private struct State {
        var samples: [NodeID: [Int]] = [:]
        var minimums: [NodeID: Int] = [:]
    }

    private let enabled = Atomic(false)
    private let state = Mutex(State())

    /// Starts measuring: connections then send a PING at each interval, even while they are busy.
    package func enable() { enabled.store(true, ordering: .relaxed) }

    var isEnabled: Bool { enabled.load(ordering: .relaxed) }

    /// The round-trip time to each node, in whole milliseconds.
    package var milliseconds: [NodeID: Int] { state.withLock { $0.minimums } }

    func record(_ time: TimeAmount, to node: NodeID) {
        guard isEnabled else { return }
        state.withLock { state in
            // Entries of replaced nodes accumulate, so start over at the limit. Live nodes are
            // measured again within one interval.
            if state.samples.count > Limits.nodeCountMax { state = State() }
            let earlier = state.samples[node, default: []].suffix(Self.samplesMax - 1)
            let samples = Array(earlier) + [Int(time.nanoseconds / 1_000_000)]
            state.samples[node] = samples
            state.minimums[node] = samples.min()
        }
    }
}
