import AdminAPI

/// The request of `gateway.trace`, as JSON.
struct TracePoll: Codable, Sendable {
    var listener: UInt64
    /// `nil` removes the listener's buffer.
    var filter: TraceFilter?
}

/// The reply of `gateway.trace`, as JSON: what has happened since the previous poll.
struct TraceBatch: Codable, Sendable {
    var records: [TraceRecord] = []
    var dropped = 0
    /// This poll has created the buffer.
    var isFirst = false
}

/// The records that one gateway keeps for each listener. Pure.
struct TraceBuffers {
    private struct Buffer {
        let filter: TraceFilter
        let expires: UInt64
        var batch = TraceBatch()
        var bytes = 0
    }

    private var buffers: [UInt64: Buffer] = [:]

    var isEmpty: Bool { buffers.isEmpty }

    /// - Returns: `nil` if there are too many listeners.
    mutating func take(_ poll: TracePoll, now: UInt64) -> TraceBatch? {
        expire(now: now)
        let old = buffers.removeValue(forKey: poll.listener)
        guard let filter = poll.filter else { return TraceBatch() }
        guard buffers.count < TraceLimits.listenersMax else { return nil }
        buffers[poll.listener] = Buffer(
            filter: filter, expires: now + TraceLimits.lifetimeMilliseconds)
        return old?.batch ?? TraceBatch(isFirst: true)
    }

    mutating func wants(_ outcome: TraceOutcome, now: UInt64) -> Bool {
        expire(now: now)
        return buffers.values.contains { $0.filter.accepts(outcome) }
    }

    mutating func add(_ record: TraceRecord, _ outcome: TraceOutcome) {
        let bytes = record.bytes
        func add(to buffer: inout Buffer) {
            guard buffer.filter.accepts(outcome), buffer.filter.accepts(record) else { return }
            guard buffer.bytes + bytes <= TraceLimits.bufferBytesMax else {
                return buffer.batch.dropped += 1
            }
            buffer.bytes += bytes
            buffer.batch.records.append(record)
        }
        for index in Array(buffers.indices) { add(to: &buffers.values[index]) }
    }

    private mutating func expire(now: UInt64) {
        for (listener, buffer) in buffers where buffer.expires <= now { buffers[listener] = nil }
    }
}
