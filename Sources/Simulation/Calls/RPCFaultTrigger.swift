import Core
import Messages
import Wire

/// An RPC-triggered fault: it waits for a call, and hits the caller or the callee during it.
///
/// A snapshot, a vote or the commit of a move takes milliseconds in a run of minutes, so faults
/// that are scheduled by time hardly ever hit one.
package struct RPCFault: Sendable {
    enum Effect: CaseIterable {
        case reset, cutLink, cutOff, kill, stop, powerCut, freeze, slowDisk, fullDisk, failingDisk
    }

    /// A scenario's parameters for these faults.
    struct Settings {
        /// Resets are over at once, so a run tolerates more of them.
        var effects = Effect.allCases + [.reset, .reset, .reset]
        /// The methods that trigger a fault; `nil`: any.
        var methods: Set<Method>?
        /// If not empty, only proposals of these commands trigger one, however often they occur.
        var commands: [String] = []
        /// Whether to hit only a callee that has just responded, and has yet to act on the request.
        var onlyAfterResponse = false
    }

    let effect: Effect
    /// The duration in milliseconds, for the kinds that have one.
    let lasts: UInt64
    /// Kinds of calls that the run has seen more often than this do not trigger it.
    let occurrencesMax: Int
    /// Nanoseconds after the trigger: zero, or up to one or a few round trips or syncs.
    let delay: UInt64
    let isForCaller: Bool

    init(_ settings: Settings, lasts: UInt64, using random: inout SeededRandom) {
        self.lasts = lasts
        effect = settings.effects.randomElement(using: &random) ?? .reset
        occurrencesMax = [4, 30, 300, 3_000].randomElement(using: &random) ?? 0
        let delayMax: UInt64 = [0, 500_000, 500_000, 5_000_000].randomElement(using: &random) ?? 0
        delay = .random(in: 0...delayMax, using: &random)
        isForCaller = !settings.onlyAfterResponse && .random(using: &random)
    }

    func fault(in call: ObservedCall) -> InjectedFault.Kind {
        let node = isForCaller ? call.caller : call.callee
        return switch effect {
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

/// Holds a run's armed RPC-triggered faults, and decides which calls trigger them.
///
/// The n-th call of a kind triggers one with a probability of 1 in n + 1. Rare kinds therefore get
/// about as many faults as common ones, and a new method or command is covered automatically.
final class RPCFaultTrigger {
    /// Injects a fault. The string describes the call that triggered it.
    typealias Inject = @Sendable (InjectedFault.Kind, String) -> Void

    private struct CallKind: Hashable {
        var method: Method
        var subject: String
        var moment: ObservedCall.Moment
    }

    private let time: SimulatedTime
    private let settings: RPCFault.Settings
    private var counts: [CallKind: Int] = [:]
    /// Bounded by the size of the fault plan.
    private var waiting: [(ambush: RPCFault, strike: Inject)] = []
    private var isOver = false

    init(_ time: SimulatedTime, _ settings: RPCFault.Settings) {
        self.time = time
        self.settings = settings
    }

    func arm(_ rpcFault: RPCFault, _ inject: @escaping Inject) {
        waiting.append((rpcFault, inject))
    }

    func end() { (isOver, waiting) = (true, []) }

    func observe(_ call: ObservedCall, _ moment: ObservedCall.Moment) {
        // A node's calls to itself do not cross the network.
        guard !isOver, call.caller != call.callee, settings.methods?.contains(call.method) != false,
            moment == .answered || !settings.onlyAfterResponse
        else { return }
        let callKind = CallKind(method: call.method, subject: call.subject, moment: moment)
        var count = counts[callKind, default: 0] + 1
        if !settings.commands.isEmpty {
            guard settings.commands.contains(where: { callKind.subject == " (\($0))" }) else {
                return
            }
            count = min(count, 4)
        }
        counts[callKind] = count
        guard let place = waiting.firstIndex(where: { count <= $0.ambush.occurrencesMax }),
            Int.random(in: 0...count, using: &time.random) == 0
        else { return }
        let (rpcFault, inject) = waiting.remove(at: place)
        let kind = rpcFault.fault(in: call)
        let text =
            "\(call.method)\(callKind.subject) from \(call.caller) to \(call.callee) is \(moment)"
        time.after(rpcFault.delay) { inject(kind, text) }
    }
}

extension ObservedCall {
    /// The kind of command or message, for methods that carry many: " (fenceBucket)".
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
            // The leader's own proposals, such as moves, appear only in its log entries.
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
