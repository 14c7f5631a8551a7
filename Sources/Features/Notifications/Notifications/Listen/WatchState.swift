import Messages
import S3

/// What a listener knows of its queue in the change log, and whether it has missed an event.
struct WatchState {
    let id: UInt64
    /// Of the range, at the last poll.
    private(set) var revision: UInt64 = 0
    /// Of the last record that was read.
    private(set) var sequence: UInt64 = 0
    private(set) var mayHaveRecords = false
    /// Its bucket is deleted.
    private(set) var isClosed = false
    private var created: UInt64?

    init(id: UInt64) { self.id = id }

    /// - Throws: If the stream would have a gap.
    mutating func polled(_ list: ProtoConsumerList) throws(S3Error) {
        guard list.revision >= revision else { throw .watchLost }
        let isComplete = list.isFull || revision == 0
        revision = list.revision
        guard let own = list.consumers.first(where: { $0.spec.id == id }) else {
            if isComplete { throw .watchLost }
            return
        }
        // Renewing a watch that has expired creates another.
        guard created == nil || created == own.created else { throw .watchLost }
        guard own.progress.dropped == 0 else {
            throw S3Error(
                .slowDown,
                "Events were dropped because the listener fell behind. Listen again, or use a "
                    + "notification target.")
        }
        (created, isClosed) = (own.created, own.progress.isClosed)
        mayHaveRecords = own.backlog > 0
    }

    mutating func read(_ page: ProtoChangePage) {
        sequence = page.records.last?.sequence ?? sequence
        mayHaveRecords = page.isTruncated
    }
}

extension S3Error {
    static let watchLost = S3Error(
        .serviceUnavailable,
        "The watch has ended: it expired, or its bucket was deleted or restored. Listen again.")
}
