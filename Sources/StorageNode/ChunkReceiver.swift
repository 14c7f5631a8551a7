import ChunkStore
import Core
import Logging
import Messages
import NIOCore
import Synchronization
import Wire

/// Takes one chunk that a gateway writes, and acknowledges it when it is on stable storage.
/// Callbacks only: a small chunk costs no task and one copy.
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

    struct Announcement: Sendable {
        let chunk: ChunkID
        let bytes: Int
        let owner: [UInt8]
        let fragment: FragmentInfo?
        let epoch: Epoch
        let isChecksummed: Bool
        let logger: Logger

        var checksum: ChunkChecksum { ChunkChecksum(chunkBytes: bytes, isExpected: isChecksummed) }

        func verify(_ checksum: ChunkChecksum) throws(ChunkStoreError) {
            guard !checksum.matches else { return }
            logger.error(
                """
                chunk refused: it does not match the gateway's checksum. If this recurs, check the \
                memory of both nodes
                """, metadata: ["chunk": "\(chunk)"])
            throw .invalid(chunk, "it does not match the gateway's checksum")
        }
    }

    private static func admit(
        _ announced: Announcement, _ call: ServerCall, _ store: ChunkStore, _ gate: WriteGate
    ) {
        let partition = announced.chunk.partition
        let slot = announced.fragment?.slot
        switch gate.begin(partition, slot: slot, writerEpoch: announced.epoch) {
        case .admitted: take(announced, call, store, gate)
        case .refused: refuse(call, .staleEpoch, gate)
        case .stopping: refuse(call, .stopping, gate)
        case .behind:
            call.run { call in
                _ = await gate.reached(announced.epoch, atMost: StorageNodeLimits.mapWait)
                switch gate.begin(partition, slot: slot, writerEpoch: announced.epoch) {
                case .admitted: take(announced, call, store, gate)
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

    private static func take(
        _ announced: Announcement, _ call: ServerCall, _ store: ChunkStore, _ gate: WriteGate
    ) {
        let answer = WriteAnswer(call: call, gate: gate, partition: announced.chunk.partition)
        if announced.bytes <= ChunkStoreLimits.smallBytesMax, announced.fragment == nil {
            SmallWrite(announced, store: store, answer: answer).start()
        } else {
            LargeWrite(announced, store: store, answer: answer).start()
        }
    }
}

/// Answers a write once, and tells the gate that it has ended.
final class WriteAnswer: Sendable {
    let call: ServerCall
    private let gate: WriteGate
    private let partition: PartitionID
    private let isGiven = Atomic(false)

    init(call: ServerCall, gate: WriteGate, partition: PartitionID) {
        self.call = call
        self.gate = gate
        self.partition = partition
    }

    func give(_ result: Result<ChunkWriteOutcome, ChunkStoreError>) {
        guard end() else { return }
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

    /// The writer is gone: nobody to answer.
    func drop() { if !Mutation.isOn(.brokenWriteNeverEnds) { _ = end() } }

    private func end() -> Bool {
        guard !isGiven.exchange(true, ordering: .relaxed) else { return false }
        gate.end(partition)
        return true
    }
}

/// A chunk that is taken into memory as a whole.
private final class SmallWrite: Sendable {
    private let announced: ChunkReceiver.Announcement
    private let store: ChunkStore
    private let answer: WriteAnswer
    private let buffer = Mutex(ByteBuffer())
    private let checksum: Mutex<ChunkChecksum>

    init(
        _ announced: ChunkReceiver.Announcement, store: ChunkStore, answer: WriteAnswer
    ) {
        self.announced = announced
        self.store = store
        self.answer = answer
        checksum = Mutex(announced.checksum)
    }

    func start() { answer.call.readBody { [self] event in receive(event) } }

    private func receive(_ event: BodyEvent) {
        switch event {
        case .bytes(let received):
            answer.call.consumed(received.readableBytes)
            var bytes = checksum.withLock { $0.payload(of: received) }
            let count = buffer.withLock { buffer in
                // Mostly all comes at once.
                if buffer.readableBytes == 0 {
                    buffer = bytes
                } else {
                    buffer.writeBuffer(&bytes)
                }
                return buffer.readableBytes
            }
            if count > announced.bytes {
                answer.give(.failure(.invalid(announced.chunk, "more bytes than announced")))
            }
        case .end:
            let bytes = buffer.withLock { $0 }
            guard bytes.readableBytes == announced.bytes else {
                return answer.give(
                    .failure(.invalid(announced.chunk, "fewer bytes than announced")))
            }
            do {
                try announced.verify(checksum.withLock { $0 })
            } catch {
                return answer.give(.failure(error))
            }
            let answer = self.answer
            bytes.withUnsafeReadableBytes { raw in
                store.write(announced.chunk, owner: announced.owner, payload: raw) {
                    answer.give($0)
                }
            }
        case .failed: answer.drop()
        }
    }
}

/// A large chunk or a fragment, written as it comes, on the store's thread for it.
private final class LargeWrite: Sendable {
    private let announced: ChunkReceiver.Announcement
    private let store: ChunkStore
    private let answer: WriteAnswer
    /// Set by the first job, used by the others: all on one thread, in order.
    private let write = Mutex<ChunkWrite?>(nil)
    private let checksum: Mutex<ChunkChecksum>
    private let buffer: Mutex<WriteBuffer>

    init(
        _ announced: ChunkReceiver.Announcement, store: ChunkStore, answer: WriteAnswer
    ) {
        self.announced = announced
        self.store = store
        self.answer = answer
        checksum = Mutex(announced.checksum)
        buffer = Mutex(WriteBuffer(chunkBytes: announced.bytes))
    }

    func start() {
        job { [self] () throws(ChunkStoreError) in
            guard store.takesLargeWrites else { throw .overloaded }
            let begun = try store.beginWrite(
                announced.chunk, bytes: announced.bytes, owner: announced.owner,
                fragment: announced.fragment)
            guard let begun else { return answer.give(.success(.known)) }
            write.withLock { $0 = begun }
            buffer.withLock { $0.isAdmitted = true }
        }
        answer.call.readBody { [self] event in receive(event) }
    }

    private func receive(_ event: BodyEvent) {
        switch event {
        case .bytes(let bytes):
            let (credit, batch) = buffer.withLock { $0.add(bytes) }
            if let batch { job { [self] () throws(ChunkStoreError) in try append(batch) } }
            if credit > 0 { answer.call.consumed(credit) }
        case .end:
            // Only a chunk that is too short has bytes left in the buffer, and it is refused.
            job { [self] () throws(ChunkStoreError) in
                guard write.withLock({ $0 != nil }) else { return }
                try announced.verify(checksum.withLock { $0 })
                guard let write = taken() else { return }
                write.commit { [answer] in answer.give($0) }
            }
        case .failed:
            _ = store.onWriteThread(for: announced.chunk) { [self] in taken()?.abort() }
            answer.drop()
        }
    }

    private func append(_ batch: WriteBuffer.Batch) throws(ChunkStoreError) {
        defer {
            buffer.withLock { $0.written(batch) }
            if batch.owedBytes > 0 { answer.call.consumed(batch.owedBytes) }
        }
        guard let write = write.withLock({ $0 }) else { return }
        for piece in batch.pieces {
            let payload = checksum.withLock { $0.payload(of: piece) }
            let result = payload.withUnsafeReadableBytes { raw in
                Result { () throws(ChunkStoreError) in try write.append(raw) }
            }
            try result.get()
        }
    }

    private func taken() -> ChunkWrite? {
        write.withLock { write in
            defer { write = nil }
            return write
        }
    }

    /// Runs on the chunk's thread; the first that fails answers.
    private func job(_ body: @escaping @Sendable () throws(ChunkStoreError) -> Void) {
        let isTaken = store.onWriteThread(for: announced.chunk) { [self] in
            do throws(ChunkStoreError) {
                try body()
            } catch {
                taken()?.abort()
                answer.give(.failure(error))
            }
        }
        if !isTaken { answer.give(.failure(.overloaded)) }
    }
}
