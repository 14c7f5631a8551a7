/// Encoded records in batches, and the space that requests in flight have reserved for theirs.
struct AuditBuffer {
    let limit: Int
    private let batchBytesMax: Int
    private var batches: [[UInt8]] = []
    /// Includes the batch that is being written.
    private(set) var queuedBytes = 0
    private(set) var queuedRecords = 0
    private var reservedBytes = 0

    init(limit: Int) {
        self.limit = limit
        batchBytesMax = min(AuditLimits.batchBytesMax, limit / 4)
    }

    var usedBytes: Int { queuedBytes + reservedBytes }
    var hasFullBatch: Bool { batches.count > 1 }

    /// A DeleteObjects request may need more than the whole buffer. One such request at a time is
    /// admitted, while the sink keeps up.
    func fits(_ bytes: Int) -> Bool {
        bytes > limit ? usedBytes <= limit / 2 : usedBytes + bytes <= limit
    }

    mutating func reserve(_ bytes: Int) -> Bool {
        guard fits(bytes) else { return false }
        reservedBytes += bytes
        return true
    }

    mutating func release(_ bytes: Int) { reservedBytes -= bytes }

    /// Queues all lines of one request or none, and releases its reservation.
    mutating func append(_ lines: [[UInt8]], reserved: Int) -> Bool {
        let bytes = lines.reduce(0) { $0 + $1.count }
        release(reserved)
        guard bytes <= reserved || fits(bytes) else { return false }
        for line in lines {
            if let count = batches.last?.count, count + line.count <= batchBytesMax {
                batches[batches.count - 1].append(contentsOf: line)
            } else {
                batches.append(line)
            }
        }
        queuedBytes += bytes
        queuedRecords += lines.count
        return true
    }

    /// The oldest batch. It occupies the buffer until ``remove(bytes:records:)``.
    mutating func takeBatch() -> [UInt8]? { batches.isEmpty ? nil : batches.removeFirst() }

    mutating func remove(bytes: Int, records: Int) {
        queuedBytes -= bytes
        queuedRecords -= records
    }
}
