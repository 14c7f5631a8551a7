import Core
import Logging
import Synchronization

/// Records who changed what, and who was denied: a bounded buffer between requests and a sink.
///
/// Requests never do I/O here. One task writes batches in order and retries a failed batch, so a
/// failing sink fills the buffer, and ``Overflow`` decides what happens then.
package final class AuditLog: Sendable {
    package enum Overflow: Sendable {
        /// Records that do not fit are discarded and counted.
        case drop
        /// A request runs only once space for its record is reserved.
        case block
    }

    package struct Configuration: Sendable {
        /// The node name (`NODE_ID`).
        package var node: String
        package var bufferBytes: Int
        package var overflow = Overflow.drop
        package var includesReads = false
        /// Redacted if a client sends it in place of an identifier.
        package var rootSecret: String?
        package var blockTime = AuditLimits.blockTime
        package var flushTime = AuditLimits.flushTime

        package init(node: String, bufferBytes: Int) {
            self.node = node
            self.bufferBytes = bufferBytes
        }
    }

    package struct Statistics: Sendable, Equatable {
        package var written = 0
        package var dropped = 0
        package var sinkErrors = 0
        package var bufferBytes = 0
    }

    private struct State {
        var buffer: AuditBuffer
        var statistics = Statistics()
        /// A request found no space, and the sink has accepted nothing since.
        var isRefusing = false
        var isClosing = false
        var isSinkClosed = false
    }

    package let configuration: Configuration
    private let sink: any AuditSink
    private let logger: Logger
    private let state: Mutex<State>
    private let warnings: Mutex<AuditWarnings>
    /// Requests that may still append a record.
    private let openRequests = Atomic(0)
    private let wakeUps: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation)

    package init(_ configuration: Configuration, sink: any AuditSink, logger: Logger) {
        self.configuration = configuration
        self.sink = sink
        self.logger = logger
        state = Mutex(State(buffer: AuditBuffer(limit: configuration.bufferBytes)))
        warnings = Mutex(AuditWarnings(logger: logger))
        wakeUps = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    package var statistics: Statistics {
        state.withLock { state in
            var statistics = state.statistics
            statistics.bufferBytes = state.buffer.usedBytes
            return statistics
        }
    }

    /// For the status.
    package var problem: String? {
        guard state.withLock({ $0.isRefusing }) else { return nil }
        return "its audit log is full, so it refuses audited requests: fix the sink that AUDIT_LOG "
            + "names, or restart it with AUDIT_OVERFLOW=drop"
    }

    /// Writes records while `body` runs, then flushes for at most `flushTime`. Call it once.
    package func run(during body: () async throws -> Void) async throws {
        // Unstructured: the flush must survive cancellation, and a hung sink must not be awaited.
        let writer = Task { await writeBatches() }
        let result: Result<Void, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        await Task { await flush() }.value
        writer.cancel()
        try result.get()
    }

    // MARK: Requests

    func requestBegan() { openRequests.add(1, ordering: .sequentiallyConsistent) }
    func requestEnded() { openRequests.subtract(1, ordering: .sequentiallyConsistent) }

    func reserve(_ bytes: Int) -> Bool { state.withLock { $0.buffer.reserve(bytes) } }
    package func release(_ bytes: Int) { state.withLock { $0.buffer.release(bytes) } }

    /// - Returns: `false` after `blockTime`, or once the task is cancelled.
    package func waitToReserve(_ bytes: Int) async -> Bool {
        if await wait(atMost: configuration.blockTime, until: { reserve(bytes) }) { return true }
        if !Task.isCancelled { state.withLock { $0.isRefusing = true } }
        return false
    }

    package func append(_ lines: [[UInt8]], reserved: Int) {
        let wasEmpty = state.withLock { state in
            let wasEmpty = state.buffer.queuedBytes == 0
            if !state.buffer.append(lines, reserved: reserved) {
                state.statistics.dropped += lines.count
            }
            return wasEmpty
        }
        if wasEmpty { wakeUps.continuation.yield() }
    }

    // MARK: Writing

    private var isEmpty: Bool { state.withLock { $0.buffer.queuedBytes == 0 } }
    private var isClosing: Bool { state.withLock { $0.isClosing } }

    private func writeBatches() async {
        for await _ in wakeUps.stream {
            while !isEmpty, !Task.isCancelled {
                await wait(atMost: sink.batchDelay) {
                    state.withLock { $0.buffer.hasFullBatch || $0.isClosing }
                }
                if let batch = state.withLock({ $0.buffer.takeBatch() }) { await write(batch[...]) }
            }
        }
        do { try await sink.close() } catch {
            logger.error("closing the audit sink failed", metadata: ["error": "\(error)"])
        }
        state.withLock { $0.isSinkClosed = true }
    }

    private func write(_ batch: ArraySlice<UInt8>) async {
        var rest = batch
        var backoff = AuditLimits.retryDelays
        var rejections = 0
        while !rest.isEmpty, !Task.isCancelled {
            do {
                let count = try await sink.write(rest)
                remove(rest.prefix(count), countingAs: \.written)
                rest = rest.dropFirst(count)
                backoff.reset()
                warnings.withLock { $0.sinkSucceeded() }
            } catch {
                guard !Task.isCancelled else { return }
                state.withLock { $0.statistics.sinkErrors += 1 }
                warnings.withLock { $0.sinkFailed(error) }
                if error.isRejection { rejections += 1 }
                if configuration.overflow == .drop, rejections == AuditLimits.rejectionsMax {
                    remove(rest, countingAs: \.dropped)
                    rest = []
                } else {
                    await wait(atMost: backoff.initial) { false }
                    await wait(atMost: backoff.next() - backoff.initial) { isClosing }
                }
            }
            let dropped = statistics.dropped
            warnings.withLock { $0.dropped(total: dropped) }
        }
    }

    private func remove(
        _ lines: ArraySlice<UInt8>, countingAs counter: WritableKeyPath<Statistics, Int>
    ) {
        let records = lines.count { $0 == UInt8(ascii: "\n") }
        state.withLock { state in
            state.buffer.remove(bytes: lines.count, records: records)
            state.statistics[keyPath: counter] += records
            if !lines.isEmpty { state.isRefusing = false }
        }
    }

    private func flush() async {
        let deadline = ContinuousClock.now + configuration.flushTime
        state.withLock { $0.isClosing = true }
        await wait(atMost: configuration.flushTime) {
            openRequests.load(ordering: .sequentiallyConsistent) == 0 && isEmpty
        }
        wakeUps.continuation.finish()
        await wait(atMost: deadline - .now) { state.withLock { $0.isSinkClosed } }
        let (unwritten, dropped) = state.withLock {
            ($0.buffer.queuedRecords, $0.statistics.dropped)
        }
        warnings.withLock { $0.dropped(total: dropped, isLast: true) }
        guard unwritten > 0 else { return }
        logger.error(
            "audit records lost: the sink did not accept them before shutdown",
            metadata: ["records": "\(unwritten)"])
    }

    /// - Returns: Whether `isDone` became true before the time ran out or the task was cancelled.
    @discardableResult
    private func wait(atMost limit: Duration, until isDone: () -> Bool) async -> Bool {
        let deadline = ContinuousClock.now + limit
        while !isDone() {
            guard ContinuousClock.now < deadline, !Task.isCancelled else { return false }
            try? await Task.sleep(for: AuditLimits.pollInterval)
        }
        return true
    }
}
