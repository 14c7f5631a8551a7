import Core
import NIOCore
import Wire

/// The caller's side of a simulated call.
extension SimulatedCall {
    /// Makes the call, and returns once it has succeeded or failed.
    func run(to peer: NodeID, _ pool: WirePool, _ clocks: SimulatedClocks) async {
        let deadline = pool.now + .milliseconds(Int64(plan.patience))
        let failure: WireError?
        if plan.callerHasCallbacks {
            failure = await waitForCompletion { callWithCallbacks(peer, pool, deadline, clocks) }
        } else {
            let task = Task {
                plan.isUnary
                    ? await callUnary(peer, pool, deadline)
                    : await stream(peer, pool, deadline, clocks)
            }
            if let leavesAfter = plan.leavesAfter {
                clocks.time.after(SimulatedTime.milliseconds(leavesAfter)) { task.cancel() }
            }
            failure = await task.value
        }
        // A caller that pauses sees the end only after the earlier data, so it may be late.
        ended(failure, isLate: plan.pauseMax == 0 && pool.now > deadline + Self.slack)
    }

    private static let slack = TimeAmount.milliseconds(20)

    private func callUnary(_ peer: NodeID, _ pool: WirePool, _ deadline: NIODeadline) async
        -> WireError?
    {
        do throws(WireError) {
            let reply = try await pool.call(.query, to: peer, message(), deadline: deadline)
            expect(reply == message(), "its answer is another one")
            return nil
        } catch {
            return error
        }
    }

    private func stream(
        _ peer: NodeID, _ pool: WirePool, _ deadline: NIODeadline, _ clocks: SimulatedClocks
    ) async -> WireError? {
        let stream = pool.open(.raftSnapshot, to: peer, message(), deadline: deadline)
        do throws(WireError) {
            // After an early response, sending may fail, but the response is still there.
            try? await send(by: stream, clocks)
            let reply = try await stream.reply()
            expect(reply == message(), "its answer is another one")
            var count = 0
            while let bytes = try await stream.next() {
                arrived(bytes, at: count, ofAll: plan.downBytes)
                count += bytes.readableBytes
                await clocks.pause(upTo: plan.pauseMax)
            }
            expect(count == plan.downBytes, "its answer ends after \(count) bytes")
            return nil
        } catch {
            return error
        }
    }

    private func send(
        by stream: ClientStream, _ clocks: SimulatedClocks
    ) async throws(WireError) {
        var sent = 0
        while sent < plan.upBytes, !Task.isCancelled {
            let piece = sent..<min(plan.upBytes, sent + plan.pieceBytes)
            try await stream.write(WireContent.bytes(of: id, piece))
            sent = piece.upperBound
            await clocks.pause(upTo: plan.pauseMax)
        }
        if sent == plan.upBytes { stream.finish() }
    }

    // MARK: By callbacks

    private func callWithCallbacks(
        _ peer: NodeID, _ pool: WirePool, _ deadline: NIODeadline, _ clocks: SimulatedClocks
    ) {
        if plan.isUnary {
            return pool.call(.query, to: peer, message(), deadline: deadline) { response in
                switch response {
                case .success(let reply):
                    self.expect(reply == self.message(), "its answer is another one")
                    self.complete(nil)
                case .failure(let error): self.complete(error)
                }
            }
        }
        let reader = Reader()
        let receive: @Sendable (StreamEvent) -> Void = { event in
            self.received(event, reader, clocks)
        }
        let stream =
            plan.upBytes > 0
            ? pool.open(.raftSnapshot, to: peer, message(), deadline: deadline, onEvent: receive)
            : pool.read(.partitionPull, to: peer, message(), deadline: deadline, onEvent: receive)
        reader.stream = stream
        if plan.upBytes > 0 { push(stream, from: 0) }
        if let leavesAfter = plan.leavesAfter {
            clocks.time.after(SimulatedTime.milliseconds(leavesAfter)) { stream.cancel() }
        }
    }

    private func received(_ event: StreamEvent, _ reader: Reader, _ clocks: SimulatedClocks) {
        switch event {
        case .reply(let reply):
            expect(reply == message(), "its answer is another one")
            reader.hasReply = true
        case .bytes(let bytes):
            arrived(bytes, at: reader.count, ofAll: plan.downBytes)
            reader.count += bytes.readableBytes
            clocks.after(upTo: plan.pauseMax) { reader.stream?.consumed(bytes.readableBytes) }
        case .end:
            expect(
                reader.hasReply && reader.count == plan.downBytes,
                "its answer ends after \(reader.count) bytes")
            complete(nil)
        case .failed(let error): complete(error)
        }
    }

    private func push(_ stream: ClientStream, from start: Int) {
        var sent = start
        while sent < plan.upBytes {
            let piece = sent..<min(plan.upBytes, sent + plan.pieceBytes)
            sent = piece.upperBound
            let isLast = sent == plan.upBytes
            guard stream.enqueue(WireContent.bytes(of: id, piece), end: isLast) || isLast else {
                return stream.onWritable { [sent] in self.push(stream, from: sent) }
            }
        }
    }

    /// `@unchecked Sendable`: confined to the simulation's thread.
    private final class Reader: @unchecked Sendable {
        var stream: ClientStream?
        var hasReply = false
        var count = 0
    }
}

extension SimulatedClocks {
    func after(upTo milliseconds: UInt64, _ body: @escaping @Sendable () -> Void) {
        guard milliseconds > 0 else { return body() }
        time.after(time.randomDelay(upTo: SimulatedTime.milliseconds(milliseconds)), body)
    }

    /// Ends early where the task is cancelled.
    func pause(upTo milliseconds: UInt64) async {
        guard milliseconds > 0 else { return }
        let moment = time.randomDelay(upTo: SimulatedTime.milliseconds(milliseconds))
        try? await sleep(for: .nanoseconds(Int64(moment)))
    }
}
