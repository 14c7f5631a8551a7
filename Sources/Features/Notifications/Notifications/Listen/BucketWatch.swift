import Core
import Delivery
import Messages
import ObjectStore
import S3

/// Reads, acknowledges and renews the queue of one listener.
struct BucketWatch: Sendable {
    private let log: ChangeLog
    private let clocks: any Clocks
    private let spec: ProtoConsumerSpec
    private let address: ProtoConsumerAddress
    private var state: WatchState
    private var acks: [ProtoChangeAck] = []
    private var renewed: UInt64 = 0
    private var nextPoll: UInt64 = 0

    init(_ spec: ProtoConsumerSpec, on bucket: BucketID, log: ChangeLog, clocks: any Clocks) {
        self.log = log
        self.clocks = clocks
        self.spec = spec
        address = .with { ($0.bucket, $0.id) = (bucket.rawValue, spec.id) }
        state = WatchState(id: spec.id)
    }

    private var now: UInt64 { clocks.monotonic.milliseconds }

    /// The first call creates the queue.
    mutating func renew() async throws(ObjectStoreError) {
        let start = now
        try await log.putWatch(
            spec, on: address.bucketID, lifetimeMilliseconds: ListenLimits.lifetime)
        renewed = start
    }

    /// The next records; none after a short wait, or while the range has no leader.
    mutating func next() async throws -> [ProtoChangeRecord] {
        if state.isClosed, !state.mayHaveRecords { throw S3Error(.noSuchBucket) }
        let start = now
        guard start - renewed < ListenLimits.lifetime else { throw S3Error.watchLost }
        if start < nextPoll { try await clocks.sleep(for: .milliseconds(nextPoll - start)) }
        do {
            return try await read()
        } catch let error as ObjectStoreError {
            switch error {
            case .slowDown, .uncertain: nextPoll = now + ListenLimits.retryPause
            case .noSuchBucket: throw S3Error.watchLost
            default: throw error
            }
            return []
        }
    }

    private mutating func read() async throws -> [ProtoChangeRecord] {
        let start = now
        let wait = state.mayHaveRecords ? 0 : ListenLimits.wait
        let isDue = start - renewed >= ListenLimits.renewal
        if isDue || acks.count >= ListenLimits.ackRecordsMin {
            try await log.acknowledge(acks, of: address)
            acks.removeAll()
        }
        if isDue, !state.isClosed { try await renew() }
        let list = try await log.poll(
            address.bucketID, since: state.revision, waitMilliseconds: wait)
        try state.polled(list)
        defer { nextPoll = state.mayHaveRecords ? 0 : start + ListenLimits.pollInterval }
        guard state.mayHaveRecords else { return [] }
        let page = try await log.read(
            address, after: state.sequence, limit: ListenLimits.pageRecordsMax)
        state.read(page)
        acks += page.records.map { ProtoChangeAck($0) }
        return page.records
    }

    /// Also works in a cancelled task. If it fails, the watch expires.
    func drop() async {
        var log = log
        log.timeoutMilliseconds = ListenLimits.dropTimeout
        _ = await Task { [log, address] in try await log.control(address, .drop) }.result
    }
}
