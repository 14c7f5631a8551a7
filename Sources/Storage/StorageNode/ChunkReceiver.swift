import ChunkStore
@_spi(ChunkPartition) import Core
import Logging
import Messages
import NIOCore
import Synchronization
import Wire

/// Handles `chunk.write`: receives one chunk or fragment from a gateway, and acknowledges it once
/// it is on stable storage. ``WriteGate`` decides whether the write is admitted.
///
/// The path uses callbacks, not `async`, so that a small chunk costs no task and one memory copy.
enum ChunkReceiver {
    static func receive(_ call: ServerCall, store: ChunkStore, gate: WriteGate, logger: Logger) {
        do throws(WireFailure) {
            let request: ProtoWriteChunkRequest = try call.decode()
            guard let chunk = ChunkID(bytes: request.chunk) else {
                throw WireFailure(.badRequest, "a chunk id has sixteen bytes")
            }
            admit(
                Announcement(
                    chunk: chunk, bytes: Int(request.bytes), owner: Array(request.owner),
                    fragment: request.hasFragment ? FragmentInfo(request.fragment) : nil,
                    epoch: Epoch(rawValue: request.epoch), isChecksummed: request.isChecksummed,
                    logger: logger), call, store, gate)
        } catch {
            call.fail(error)
        }
    }

    /// The decoded request, which precedes the chunk's bytes.
    struct Announcement: Sendable {
        let chunk: ChunkID
        let bytes: Int
        /// The encrypted record of the object that the chunk belongs to, which is stored with it.
        let owner: [UInt8]
        let fragment: FragmentInfo?
        /// The version of the gateway's cluster map.
        let epoch: Epoch
        /// Whether a CRC-32C follows the chunk's bytes.
        let isChecksummed: Bool
        let logger: Logger

        var checksum: ChunkChecksum { ChunkChecksum(chunkBytes: bytes, isExpected: isChecksummed) }

        func logIfMismatch(_ error: ChunkStoreError) {
            guard error == .checksumMismatch(chunk) else { return }
            logger.error(
                """
                chunk refused: it does not match the gateway's checksum. If this recurs, check the \
                memory of both nodes
                """, metadata: ["chunk": "\(chunk)"])
        }
    }

    private static func admit(
        _ announced: Announcement, _ call: ServerCall, _ store: ChunkStore, _ gate: WriteGate
    ) {
        let partition = announced.chunk.partition
        let slot = announced.fragment?.slot
        switch gate.begin(partition, slot: slot, writerEpoch: announced.epoch) {
        case .admitted: startWrite(announced, call, store, gate)
        case .refused: refuse(call, .staleEpoch, gate)
        case .stopping: refuse(call, .stopping, gate)
        case .behind:
            call.run { call in
                _ = await gate.waitForEpoch(announced.epoch, atMost: StorageNodeLimits.mapWait)
                switch gate.begin(partition, slot: slot, writerEpoch: announced.epoch) {
                case .admitted: startWrite(announced, call, store, gate)
                case .stopping: refuse(call, .stopping, gate)
                case .refused, .behind: refuse(call, .staleEpoch, gate)
                }
            }
        }
    }

    private static func refuse(_ call: ServerCall, _ status: ProtoChunkStatus, _ gate: WriteGate) {
        call.reply(
            ProtoWriteChunkReply.with {
                $0.status = status
                $0.epoch = gate.epoch.rawValue
            })
    }

    private static func startWrite(
        _ announced: Announcement, _ call: ServerCall, _ store: ChunkStore, _ gate: WriteGate
    ) {
        let responder = WriteResponder(call: call, gate: gate, announced: announced)
        let isOfLargeChunk = announced.fragment.map {
            !StripeLayout.isSmall(chunkBytes: $0.chunkBytes)
        }
        if announced.bytes <= ChunkStoreLimits.smallBytesMax, isOfLargeChunk != true {
            SmallWrite(announced, store: store, responder: responder).start()
            return
        }
        do {
            try LargeWrite(announced, store: store, responder: responder).start()
        } catch {
            responder.respond(.failure(error))
        }
    }
}

/// Ends an admitted write exactly once: sends the response and notifies the ``WriteGate``.
final class WriteResponder: Sendable {
    let call: ServerCall
    private let gate: WriteGate
    private let announced: ChunkReceiver.Announcement
    private let isEnded = Atomic(false)

    init(call: ServerCall, gate: WriteGate, announced: ChunkReceiver.Announcement) {
        self.call = call
        self.gate = gate
        self.announced = announced
    }

    func respond(_ result: Result<ChunkWriteOutcome, ChunkStoreError>) {
        guard end() else { return }
        if case .failure(let error) = result { announced.logIfMismatch(error) }
        let epoch = gate.epoch.rawValue
        call.reply(
            ProtoWriteChunkReply.with {
                $0.epoch = epoch
                switch result {
                case .success: $0.status = .done
                case .failure(let error):
                    let status = ChunkStatus(error)
                    $0.status = status.status
                    $0.detail = status.detail
                }
            })
    }

    /// Ends the write without a response, because the gateway has cancelled or disconnected.
    func abandon() { _ = end() }

    private func end() -> Bool {
        guard !isEnded.exchange(true, ordering: .relaxed) else { return false }
        gate.end(announced.chunk.partition)
        return true
    }
}

/// Receives a small copy or fragment into memory, then stores it with one call.
private final class SmallWrite: Sendable {
    private let announced: ChunkReceiver.Announcement
    private let store: ChunkStore
    private let responder: WriteResponder
    private let buffer = Mutex(ByteBuffer())
    private let checksum: Mutex<ChunkChecksum>

    init(
        _ announced: ChunkReceiver.Announcement, store: ChunkStore, responder: WriteResponder
    ) {
        self.announced = announced
        self.store = store
        self.responder = responder
        checksum = Mutex(announced.checksum)
    }

    func start() { responder.call.readBody(lendsBytes: true) { [self] event in receive(event) } }

    private func receive(_ event: BodyEvent) {
        switch event {
        case .bytes(let received):
            responder.call.consumed(received.readableBytes)
            var bytes = checksum.withLock { $0.payload(of: received) }
            let count = buffer.withLock { buffer in
                // Usually the whole body arrives at once, and `.end` follows before the lent buffer
                // is reused, so no copy is needed.
                if buffer.readableBytes == 0, bytes.readableBytes == announced.bytes {
                    buffer = bytes
                } else if bytes.readableBytes > 0 {
                    buffer.reserveCapacity(announced.bytes)
                    buffer.writeBuffer(&bytes)
                }
                return buffer.readableBytes
            }
            if count > announced.bytes {
                responder.respond(.failure(.invalid(announced.chunk, "more bytes than announced")))
            }
        case .end:
            let bytes = buffer.withLock { exchange(&$0, with: ByteBuffer()) }
            guard bytes.readableBytes == announced.bytes else {
                return responder.respond(
                    .failure(.invalid(announced.chunk, "fewer bytes than announced")))
            }
            let sent: UInt32?
            do {
                sent = try checksum.withLock { $0 }.value(for: announced.chunk)
            } catch {
                return responder.respond(.failure(error))
            }
            let writeResponder = self.responder
            bytes.withUnsafeReadableBytes { raw in
                store.write(
                    announced.chunk, owner: announced.owner, payload: raw,
                    fragment: announced.fragment, checksum: sent
                ) { writeResponder.respond($0) }
            }
        case .failed: responder.abandon()
        }
    }
}

/// Receives a large copy or fragment. The event loop copies the bytes into page buffers, and a disk
/// thread writes them out a window at a time.
private final class LargeWrite: Sendable {
    private let announced: ChunkReceiver.Announcement
    private let store: ChunkStore
    private let responder: WriteResponder
    /// Set by the first job and used by the later ones. All run in order on one thread.
    private let write = Mutex<ChunkWrite?>(nil)
    private let checksum: Mutex<ChunkChecksum>
    private let pages: ExtentPages
    private let credit = Mutex(WriteCredit())

    init(
        _ announced: ChunkReceiver.Announcement, store: ChunkStore, responder: WriteResponder
    ) throws(ChunkStoreError) {
        guard store.acceptsLargeWrites else { throw .overloaded }
        pages = try store.makePages(
            for: announced.chunk, bytes: announced.bytes, owner: announced.owner,
            fragment: announced.fragment)
        self.announced = announced
        self.store = store
        self.responder = responder
        checksum = Mutex(announced.checksum)
    }

    func start() {
        job { [self] () throws(ChunkStoreError) in
            let begun = try store.beginWrite(
                announced.chunk, bytes: announced.bytes, owner: announced.owner,
                fragment: announced.fragment, pages: pages)
            // `nil` means that the chunk is already stored.
            guard let begun else { return responder.respond(.success(.known)) }
            write.withLock { $0 = begun }
            // Return the first flow-control credit only now, so that the sender still has its bytes
            // if the write is refused.
            returnCredit { $0.flushed() }
        }
        responder.call.readBody(lendsBytes: true) { [self] event in receive(event) }
    }

    private func receive(_ event: BodyEvent) {
        switch event {
        case .bytes(let bytes): append(bytes)
        case .end:
            job { [self] () throws(ChunkStoreError) in
                guard let actual = write.withLock({ $0?.checksum }) else { return }
                let sent = try checksum.withLock { $0 }.value(for: announced.chunk)
                guard sent ?? actual == actual else { throw .checksumMismatch(announced.chunk) }
                takeWrite()?.commit { [responder] in responder.respond($0) }
            }
        case .failed:
            _ = store.onWriteThread(for: announced.chunk) { [self] in takeWrite()?.abort() }
            responder.abandon()
        }
    }

    private func append(_ bytes: ByteBuffer) {
        let result = checksum.withLock { $0.payload(of: bytes) }.withUnsafeReadableBytes { raw in
            Result { () throws(ChunkStoreError) in try pages.append(raw) }
        }
        // A disk job must flush a window that was filled (`true`), or report the error.
        let needsJob = result != .success(false)
        returnCredit { $0.received(bytes.readableBytes, startsFlush: needsJob) }
        guard needsJob else { return }
        job { [self] () throws(ChunkStoreError) in
            _ = try result.get()
            try write.withLock { $0 }?.flush()
            returnCredit { $0.flushed() }
        }
    }

    private func returnCredit(_ change: (inout WriteCredit) -> Int) {
        let bytes = credit.withLock { change(&$0) }
        if bytes > 0 { responder.call.consumed(bytes) }
    }

    private func takeWrite() -> ChunkWrite? {
        write.withLock { write in
            defer { write = nil }
            return write
        }
    }

    /// Runs `body` on the chunk's write thread. The first job that fails aborts the write and
    /// responds.
    private func job(_ body: @escaping @Sendable () throws(ChunkStoreError) -> Void) {
        let isTaken = store.onWriteThread(for: announced.chunk) { [self] in
            do throws(ChunkStoreError) {
                try body()
            } catch {
                takeWrite()?.abort()
                responder.respond(.failure(error))
            }
        }
        if !isTaken { responder.respond(.failure(.overloaded)) }
    }
}

/// Flow control for a large write. Received bytes are credited to the sender on arrival, unless a
/// window of data is waiting for the disk. That bounds the write's memory.
struct WriteCredit {
    /// Starts at 1, because allocating the extent counts as the first flush.
    private var pendingFlushes: Int = 1
    private var owedBytes: Int = 0

    /// - Returns: The bytes to credit now.
    mutating func received(_ bytes: Int, startsFlush: Bool) -> Int {
        owedBytes += bytes
        if startsFlush { pendingFlushes += 1 }
        return take()
    }

    /// - Returns: The bytes to credit now.
    mutating func flushed() -> Int {
        pendingFlushes -= 1
        return take()
    }

    private mutating func take() -> Int { pendingFlushes == 0 ? exchange(&owedBytes, with: 0) : 0 }
}
