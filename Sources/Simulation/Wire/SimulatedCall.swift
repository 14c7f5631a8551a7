import Core
import NIOCore
import Wire

/// One call in a ``WireSimulation``: the plan for both sides, and the checks of its outcome.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class SimulatedCall: @unchecked Sendable {
    struct Plan {
        /// How the server ends the call.
        enum Ending: CaseIterable {
            case whole
            /// It responds before it has read the whole body.
            case early
            case failure
            /// It never responds, so the deadline must end the call.
            case silence
        }

        /// Whether the call has only a request and a response, without streams.
        var isUnary = false
        var upBytes = 0
        var downBytes = 0
        var pieceBytes = 1
        var ending = Ending.whole
        /// Whether the sides work by callbacks instead of tasks.
        var callerHasCallbacks = false
        var serverHasCallbacks = false
        /// Milliseconds until the deadline.
        var patience: UInt64 = 1
        /// Milliseconds after which the caller cancels the call.
        var leavesAfter: UInt64?
        /// Milliseconds between two pieces, at most, at either end.
        var pauseMax: UInt64 = 0
    }

    let id: UInt64
    let plan: Plan
    private let ledger: WireLedger
    /// Set for the calls after the faults are healed.
    var mustSucceed = false
    /// How often the server's handler was called.
    private var handledCount = 0
    private var isBeingServed = false
    /// Whether the caller's error says that the request was not sent or not executed.
    private var wasNotRun = false
    /// Resumed when a callback reports the end of the call.
    private var caller: CheckedContinuation<WireError?, Never>?

    init(_ id: UInt64, _ plan: Plan, _ ledger: WireLedger) {
        self.id = id
        self.plan = plan
        self.ledger = ledger
    }

    /// The payload of both the request and the response.
    func message() -> ByteBuffer {
        var message = ByteBuffer(integer: id)
        message.writeImmutableBuffer(
            WireContent.bytes(of: id, 0..<(plan.isUnary ? plan.pieceBytes : 0)))
        return message
    }

    func expect(_ condition: Bool, _ what: @autoclosure () -> String) {
        if !condition { ledger.failed("call \(id): \(what()), by \(plan)") }
    }

    /// Checks a received piece of a body.
    func arrived(_ bytes: ByteBuffer, at offset: Int, ofAll count: Int) {
        ledger.counts.bytes += bytes.readableBytes
        expect(
            offset + bytes.readableBytes <= count
                && WireContent.matches(bytes, of: id, from: offset),
            "\(bytes.readableBytes) bytes at \(offset) are not those that were sent")
    }

    // MARK: The server's side

    func handlerStarted() {
        handledCount += 1
        isBeingServed = true
        ledger.servedCount += 1
        expect(handledCount == 1, "handled \(handledCount) times")
        checkWhetherRun()
    }

    func handlerFinished() {
        if isBeingServed { ledger.servedCount -= 1 }
        isBeingServed = false
    }

    // MARK: The caller's side

    /// Waits for ``complete(_:)``, which `start` must cause to be called exactly once.
    func waitForCompletion(_ start: () -> Void) async -> WireError? {
        await withCheckedContinuation { continuation in
            caller = continuation
            start()
        }
    }

    func complete(_ error: WireError?) {
        expect(caller != nil, "ended twice")
        caller?.resume(returning: error)
        caller = nil
    }

    /// Checks the outcome once the caller has a response or an error.
    func ended(_ error: WireError?, isLate: Bool) {
        expect(!isLate, "ended after its deadline")
        guard let error else {
            ledger.counts.answered += 1
            expect(handledCount == 1, "answered, and handled \(handledCount) times")
            return
        }
        wasNotRun = !error.mayHaveRun
        if wasNotRun { ledger.counts.refused += 1 } else { ledger.counts.interrupted += 1 }
        checkWhetherRun()
        expect(!mustSucceed, "all is mended, and it fails: \(error)")
        if ledger.isCalm, plan.ending == .whole, plan.leavesAfter == nil {
            let isFull = error == .overloaded || error.isRemote(.overloaded)
            expect(isFull && ledger.mayBeFull, "nothing goes wrong, and it fails: \(error)")
        }
    }

    private func checkWhetherRun() {
        expect(!wasNotRun || handledCount == 0, "told that it was not done, and it was")
    }
}

extension WireError {
    fileprivate func isRemote(_ code: WireFailure.Code) -> Bool {
        if case .remote(let failure) = self { failure.code == code } else { false }
    }
}

/// The record of all calls in a ``WireSimulation`` run.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class WireLedger: @unchecked Sendable {
    private var calls: [UInt64: SimulatedCall] = [:]
    /// The first violation of an invariant.
    private(set) var problem: String?
    var counts = WireCounts()
    /// Calls that handlers have begun and not ended.
    var servedCount = 0
    /// Whether the run has no faults.
    let isCalm: Bool
    /// Whether callers may open more streams than a connection allows.
    let mayBeFull: Bool

    init(isCalm: Bool, mayBeFull: Bool) { (self.isCalm, self.mayBeFull) = (isCalm, mayBeFull) }

    func add(_ plan: SimulatedCall.Plan) -> SimulatedCall {
        let call = SimulatedCall(UInt64(calls.count), plan, self)
        calls[call.id] = call
        return call
    }

    /// The call that a request belongs to.
    func call(of message: ByteBuffer) -> SimulatedCall? {
        message.getInteger(at: message.readerIndex).flatMap { calls[$0] }
    }

    func failed(_ text: String) { problem = problem ?? text }

    /// Breaks the reference cycle between the calls and the ledger at the end of the run.
    func clear() { calls = [:] }
}
