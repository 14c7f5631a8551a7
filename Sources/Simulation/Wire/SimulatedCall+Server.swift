import Core
import NIOCore
import Wire

/// The server's side of a simulated call.
extension SimulatedCall {
    func serve(_ call: ServerCall, _ clocks: SimulatedClocks) {
        handlerStarted()
        if plan.isUnary { expect(call.message == message(), "its message is another one") }
        if plan.serverHasCallbacks {
            readByCallbacks(call, clocks)
        } else {
            call.run { call in
                defer { self.handlerFinished() }
                try await self.work(call, clocks)
            }
        }
    }

    /// The bytes of the body after which the server responds.
    private var wantedBytes: Int { plan.ending == .early ? plan.upBytes / 2 : .max }

    private func work(_ call: ServerCall, _ clocks: SimulatedClocks) async throws {
        var count = 0
        while count < wantedBytes, let bytes = try await call.nextBody() {
            arrived(bytes, at: count, ofAll: plan.upBytes)
            count += bytes.readableBytes
            await clocks.pause(upTo: plan.pauseMax)
        }
        expect(count >= min(wantedBytes, plan.upBytes), "its body ends after \(count) bytes")
        switch plan.ending {
        case .failure: throw WireFailure(.internalError, "as planned")
        case .silence: try await clocks.sleep(for: .seconds(3_600))
        case .whole, .early: break
        }
        guard plan.downBytes > 0 else { return call.reply(message()) }
        call.startReply(message())
        var sent = 0
        while sent < plan.downBytes {
            let piece = sent..<min(plan.downBytes, sent + plan.pieceBytes)
            try await call.send(WireContent.bytes(of: id, piece))
            sent = piece.upperBound
            await clocks.pause(upTo: plan.pauseMax)
        }
        call.finish()
    }

    // MARK: By callbacks

    private func readByCallbacks(_ call: ServerCall, _ clocks: SimulatedClocks) {
        call.onCancel { self.handlerFinished() }
        let progress = Progress()
        call.readBody { event in
            guard !progress.hasResponded else { return }
            switch event {
            case .bytes(let bytes):
                self.arrived(bytes, at: progress.count, ofAll: self.plan.upBytes)
                progress.count += bytes.readableBytes
                clocks.after(upTo: self.plan.pauseMax) { call.consumed(bytes.readableBytes) }
                guard progress.count >= self.wantedBytes else { return }
            case .end:
                self.expect(
                    progress.count == self.plan.upBytes,
                    "its body ends after \(progress.count) bytes")
            case .failed: return self.handlerFinished()
            }
            progress.hasResponded = true
            self.handle(call)
        }
    }

    private func handle(_ call: ServerCall) {
        switch plan.ending {
        case .failure: call.fail(WireFailure(.internalError, "as planned"))
        case .silence: return
        case .whole, .early:
            guard plan.downBytes > 0 else {
                call.reply(message())
                break
            }
            call.startReply(message())
            return send(call, from: 0)
        }
        handlerFinished()
    }

    private func send(_ call: ServerCall, from start: Int) {
        var sent = start
        while sent < plan.downBytes, !call.isOver {
            let piece = sent..<min(plan.downBytes, sent + plan.pieceBytes)
            sent = piece.upperBound
            guard call.enqueue(WireContent.bytes(of: id, piece)) else {
                return call.onWritable { [sent] in self.send(call, from: sent) }
            }
        }
        call.finish()
        handlerFinished()
    }

    /// `@unchecked Sendable`: confined to the simulation's thread.
    private final class Progress: @unchecked Sendable {
        var count = 0
        var hasResponded = false
    }
}
