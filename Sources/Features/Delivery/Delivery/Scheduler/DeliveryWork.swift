import Core
import Messages

/// One consumer. If it is removed and added again, it gets another key.
struct ConsumerKey: Hashable, Sendable {
    let range: BucketID
    let bucket: UInt64
    let id: UInt64
    let created: UInt64

    init(_ consumer: ProtoConsumer, in range: BucketID) {
        self.range = range
        (bucket, id, created) = (consumer.bucket, consumer.spec.id, consumer.created)
    }

    var address: ProtoConsumerAddress { .with { ($0.bucket, $0.id) = (bucket, id) } }
}

/// Retries and large versions may take long, so each get at most half of a handler's calls.
enum Lane: Int, CaseIterable, Sendable {
    case ordinary, retry, large
}

/// One call of a handler.
struct Batch: Sendable {
    let key: ConsumerKey
    let consumer: ProtoConsumer
    let records: [ProtoChangeRecord]
    let lane: Lane
    let isProbe: Bool
}

/// One call of the catalogue.
enum LogCall: Sendable {
    case read(after: UInt64, limit: Int)
    case acknowledge([ProtoChangeAck])
    case scan
}

enum LogResult: Sendable {
    case read(ProtoChangePage, after: UInt64)
    case acknowledged(count: Int)
    case scanned(examined: Int)
    case failed(LogCall, String)
}

/// What the scheduler wants started.
struct DeliveryWork {
    var batches: [Batch] = []
    var calls: [(key: ConsumerKey, call: LogCall)] = []
    /// When to ask again, unless a result comes first.
    var wakeAt: UInt64?
}
