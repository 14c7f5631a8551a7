import Core
import Messages
import Wire

/// A fault that waits for a call, and strikes one of its two nodes in the middle of it.
///
/// A snapshot, a vote or the commit of a move takes milliseconds of a world's minutes: faults that
/// go by the clock hardly ever meet one.
package struct Ambush: Sendable {
    enum Blow: CaseIterable {
        case reset, cutLink, cutOff, kill, stop, powerCut, freeze, slowDisk, fullDisk, failingDisk
    }

    /// What those of a scenario are like.
    struct Settings {
        /// Resets are over at once, so a world bears more of them.
        var blows = Blow.allCases + [.reset, .reset, .reset]
        /// What they wait for; `nil`: any call.
        var methods: Set<Method>?
        /// Whether they strike only who has just answered, and has yet to act on what it was sent.
        var followAnswers = false
    }

    let blow: Blow
    /// Milliseconds, where the blow lasts.
    let lasts: UInt64
    /// Sorts of calls that the world has seen more often than this pass.
    let sightingsMax: Int
    /// Nanoseconds after the sighting: at once, within a trip or a sync, or within a few of them.
    let delay: UInt64
    let isForCaller: Bool

    init(_ settings: Settings, lasts: UInt64, using random: inout SeededRandom) {
        self.lasts = lasts
        blow = settings.blows.randomElement(using: &random) ?? .reset
        sightingsMax = [4, 30, 300, 3_000].randomElement(using: &random) ?? 0
        let delayMax: UInt64 = [0, 500_000, 500_000, 5_000_000].randomElement(using: &random) ?? 0
        delay = .random(in: 0...delayMax, using: &random)
        isForCaller = !settings.followAnswers && .random(using: &random)
    }

    func disaster(in call: SeenCall) -> Disaster.Kind {
        let node = isForCaller ? call.caller : call.callee
        return switch blow {
        case .reset: .reset(call.caller, call.callee)
        case .cutLink: .cutLink(call.caller, call.callee)
        case .cutOff: .cutOffAlone(node)
        case .kill: .kill(node, down: lasts)
        case .stop: .stop(node, down: lasts)
        case .powerCut: .powerCut(node, down: lasts)
        case .freeze: .freeze(node, lasts: lasts)
        case .slowDisk: .slowDisk(node, milliseconds: lasts / 4, lasts: lasts)
        case .fullDisk: .fullDisk(node, lasts: lasts)
        case .failingDisk: .failingDisk(node, down: lasts)
        }
    }
}

/// The ambushes of a world that have yet to strike.
///
/// The n-th call of a sort is struck with a chance of 1 in n + 1: so each sort gets about as many
/// blows as any other, however rare it is, and a new method or command gets them unasked.
final class Ambushes {
    /// Given the blow, and what it has met.
    typealias Strike = @Sendable (Disaster.Kind, String) -> Void

    private struct Sighting: Hashable {
        var method: Method
        var subject: String
        var moment: SeenCall.Moment
    }

    private let time: SimulatedTime
    private let settings: Ambush.Settings
    private var counts: [Sighting: Int] = [:]
    /// No more than the plan has.
    private var waiting: [(ambush: Ambush, strike: Strike)] = []
    private var isOver = false

    init(_ time: SimulatedTime, _ settings: Ambush.Settings) {
        self.time = time
        self.settings = settings
    }

    func lay(_ ambush: Ambush, _ strike: @escaping Strike) { waiting.append((ambush, strike)) }

    func end() { (isOver, waiting) = (true, []) }

    func saw(_ call: SeenCall, _ moment: SeenCall.Moment) {
        // No network is between a node and itself.
        guard !isOver, call.caller != call.callee, settings.methods?.contains(call.method) != false,
            moment == .answered || !settings.followAnswers
        else { return }
        let sighting = Sighting(method: call.method, subject: call.subject, moment: moment)
        let count = counts[sighting, default: 0] + 1
        counts[sighting] = count
        guard let place = waiting.firstIndex(where: { count <= $0.ambush.sightingsMax }),
            Int.random(in: 0...count, using: &time.random) == 0
        else { return }
        let (ambush, strike) = waiting.remove(at: place)
        let kind = ambush.disaster(in: call)
        let text =
            "\(call.method)\(sighting.subject) from \(call.caller) to \(call.callee) is \(moment)"
        time.after(ambush.delay) { strike(kind, text) }
    }
}

extension SeenCall {
    /// Where one method carries many sorts of things, which this is: " (fenceBucket)".
    fileprivate var subject: String {
        switch method {
        case .propose:
            guard let proposal: ProtoProposeRequest = request.decoded() else { return "" }
            return RangeID(rawValue: proposal.range) == .system
                ? Self.name(of: try? ProtoSystemCommand(serializedBytes: proposal.command).kind)
                : Self.name(of: try? ProtoRangeCommand(serializedBytes: proposal.command).kind)
        case .raft:
            guard let message = request.decoded(as: ProtoRaftBatch.self)?.messages.first else {
                return ""
            }
            // What the leader proposes by itself, such as a move, shows in its entries alone.
            switch message.append.entries.first?.payload {
            case .command(let bytes) where RangeID(rawValue: message.range) == .system:
                return Self.name(of: try? ProtoSystemCommand(serializedBytes: bytes).kind)
            case .membership: return " (membership)"
            case .command, nil: return Self.name(of: message.kind)
            }
        default: return ""
        }
    }

    private static func name(of kind: (some Any)?) -> String {
        kind.flatMap { Mirror(reflecting: $0).children.first?.label }.map { " (\($0))" } ?? ""
    }
}
