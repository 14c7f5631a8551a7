import Core
import Synchronization

/// Observes one component that a leader needs, and decides whether it has stalled. The
/// ``StallMonitor`` samples it once per round, that is, once a second.
///
/// It counts rounds without progress, not time. A backlog that moves is therefore not a stall, and
/// a pause of the whole process counts as one round.
struct StallProbe: Sendable {
    typealias Done = @Sendable () -> Void

    let name: String
    /// The only group that needs the component; `nil` if all do.
    let range: RangeID?
    /// If `false`, a stall is only reported.
    var movesLeadership: Bool = true
    /// Whether the component is a reader thread, which runs queries.
    var isReader: Bool = false
    /// The rounds without progress that make a stall.
    private let roundsMax: Int
    private let progress: @Sendable () -> UInt64?
    private var last: UInt64?
    private var rounds = 0
    /// Added to the limits while syncs are slow. It does not shrink until there is progress.
    private var extraRounds: Int = 0

    /// - Parameter progress: Changes as work completes, and is `nil` without work. Must not block.
    init(
        _ name: String, range: RangeID? = nil, roundsMax: Int = StallLimits.rounds,
        progress: @escaping @Sendable () -> UInt64?
    ) {
        self.name = name
        self.range = range
        self.roundsMax = roundsMax
        self.progress = progress
    }

    /// Keeps one ping in flight through a component that does not report its progress.
    ///
    /// - Parameter completed: Counts other work that has passed through the component, so that a
    ///   ping at the end of a long queue is not taken for a stall.
    static func ping(
        _ name: String, range: RangeID? = nil, roundsMax: Int = StallLimits.rounds,
        completed: @escaping @Sendable () -> UInt64 = { 0 },
        send: @escaping @Sendable (@escaping Done) -> Void
    ) -> Self {
        let pings = Pings()
        return Self(name, range: range, roundsMax: roundsMax) {
            if !pings.isInFlight.exchange(true, ordering: .relaxed) {
                pings.sent.wrappingAdd(1, ordering: .relaxed)
                send { pings.isInFlight.store(false, ordering: .relaxed) }
            }
            return pings.sent.load(ordering: .relaxed) &+ completed()
        }
    }

    var isStalled: Bool { rounds >= roundsMax + extraRounds }
    /// Whether the stall has lasted so long that the node fails its readiness check.
    var makesUnready: Bool { rounds >= StallLimits.unreadyRounds + extraRounds }

    /// Takes this round's sample.
    ///
    /// - Parameter slowRounds: Rounds that slow syncs may add to a step of the component.
    mutating func sample(slowRounds: Int = 0) {
        let now = progress()
        rounds = now != nil && now == last ? rounds + 1 : 0
        extraRounds = rounds == 0 ? slowRounds : max(extraRounds, slowRounds)
        last = now
    }

    private final class Pings: Sendable {
        let isInFlight = Atomic(false)
        let sent = Atomic<UInt64>(0)
    }
}

extension Actor {
    /// Calls `done` once the actor is free.
    func ping(_ done: StallProbe.Done) { done() }
}
