import NIOCore
import Synchronization
import Testing

@testable import Simulation

@Suite struct SimulatedLoopTests {
    private final class CallbackLog: NIOScheduledCallbackHandler, Sendable {
        let lines = Mutex<[String]>([])

        func handleScheduledCallback(eventLoop: some EventLoop) {
            lines.withLock { $0.append(eventLoop.inEventLoop ? "called" : "called elsewhere") }
        }

        func didCancelScheduledCallback(eventLoop: some EventLoop) {
            lines.withLock { $0.append("cancelled") }
        }
    }

    @Test func `a callback runs or is cancelled once, and waits while its process is paused`() {
        let time = SimulatedTime(seed: 1)
        let processor = SimulatedProcessor(time, of: "node")
        let clocks = SimulatedClocks(time, driftMillionths: 0, on: processor)
        let loop = SimulatedLoop(time, clocks: clocks)
        let callbackLog = CallbackLog()
        let callbacks = (1...3).map {
            loop.scheduleCallback(in: .seconds($0), handler: callbackLog)
        }
        time.run(until: SimulatedTime.milliseconds(999))
        #expect(callbackLog.lines.withLock { $0 }.isEmpty)
        time.run(until: SimulatedTime.milliseconds(1_000))
        for callback in callbacks[...1] + callbacks[...1] { callback.cancel() }
        processor.pause()
        time.run(until: SimulatedTime.milliseconds(4_000))
        #expect(callbackLog.lines.withLock { $0 } == ["called", "cancelled"])
        processor.resume()
        time.run(until: time.now)
        #expect(callbackLog.lines.withLock { $0 } == ["called", "cancelled", "called"])
    }
}
