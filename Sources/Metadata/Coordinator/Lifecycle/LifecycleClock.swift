import Core
import Messages
import NIOCore
import Wire

/// The time by which lifecycle rules are evaluated: the earlier of this node's clock and the median
/// of up to three storage nodes' clocks. A single clock that is ahead thus expires nothing early.
struct LifecycleClock {
    private static let timeSourcesMax = 3
    /// How long a sample of the storage nodes' time is extrapolated before a new one is taken.
    private static let sampleMilliseconds: UInt64 = 10_000
    private static let deadline = TimeAmount.seconds(2)

    private let context: CoordinatorContext
    /// The storage nodes' median time in milliseconds since 1970, and when it was taken.
    private var sample: (time: Int64, at: MonotonicTime)?
    /// The index of the first storage node to sample. It advances after a node fails to respond, so
    /// that other nodes get a turn.
    private var firstTimeSource = 0

    init(_ context: CoordinatorContext) { self.context = context }

    mutating func now() async throws(LifecycleError) -> WallTime {
        if let time = extrapolated { return time }
        let nodes = timeSources
        let times = await withTaskGroup(of: Int64?.self) { [context] group in
            for node in nodes { group.addTask { await Self.time(of: node, context) } }
            return await group.reduce(into: [Int64]()) { if let time = $1 { $0.append(time) } }
        }
        if times.count < nodes.count { firstTimeSource += 1 }
        sample = Self.median(times).map { ($0, context.clocks.monotonic) }
        guard let time = extrapolated else { throw .noSecondClock }
        return time
    }

    /// The lower median. Of two times it is the earlier; of three, one wrong clock has no effect.
    static func median(_ times: [Int64]) -> Int64? {
        times.isEmpty ? nil : times.sorted()[(times.count - 1) / 2]
    }

    private var extrapolated: WallTime? {
        guard let sample else { return nil }
        let age = context.clocks.monotonic.milliseconds - sample.at.milliseconds
        guard age < Self.sampleMilliseconds else { return nil }
        let own = context.clocks.wall.milliseconds
        return WallTime(milliseconds: min(own - Int64(age), sample.time) + Int64(age))
    }

    /// Storage nodes that the system range's leader does not report as unresponsive.
    private var timeSources: [NodeID] {
        let liveness = context.follower.state.liveness
        let nodes = context.mirror.state.nodes(of: .storage).filter {
            [.member, .draining].contains($0.membership) && liveness[$0.id]?.state ?? .up == .up
        }
        return (0..<min(nodes.count, Self.timeSourcesMax)).map {
            nodes[(firstTimeSource + $0) % nodes.count].id
        }
    }

    /// Reads a storage node's clock from its reply to an empty chunk probe.
    private static func time(of node: NodeID, _ context: CoordinatorContext) async -> Int64? {
        do {
            let reply: ProtoProbeChunksReply = try await context.pool.call(
                .chunkProbe, to: node, ProtoProbeChunksRequest(),
                deadline: context.pool.now + deadline)
            return reply.timeMs > 0 ? reply.timeMs : nil
        } catch {
            context.logger.debug(
                "a storage node did not report its time",
                metadata: ["node": "\(node)", "reason": "\(error)"])
            return nil
        }
    }
}
