import Core
import Messages
import NIOCore

/// Writes the copy of one lost object that ``Salvage`` has assembled from unreferenced chunks. It
/// uses the normal PUT path, so the copy has its own ETag, checksum and chunks. The lost chunks are
/// only read.
struct SalvageCopy: Sendable {
    let objects: ObjectService
    let observer: any SalvageObserver
    let plan: SalvagePlan
    let address: ObjectAddress

    /// - Returns: The condition for the write; `nil` if an earlier run has made the copy. An
    ///   existing object is replaced only if salvage wrote it and it is smaller than what this run
    ///   has found.
    func condition() async throws -> WriteConditions? {
        let info: ObjectInfo
        do {
            info = try await objects.info(of: address, authorize: nil)
        } catch {
            guard error.isAbsence || error == .noSuchBucket else { throw error }
            return WriteConditions(ifNoneMatchAny: true)
        }
        let isOurs = info.userMetadata.contains { $0.name == SalvagePlan.completenessName }
        return isOurs && info.size < plan.result.size ? WriteConditions(ifMatch: info.etag) : nil
    }

    func write(if conditions: WriteConditions) async throws {
        guard !plan.isMultipart else { return try await upload(if: conditions) }
        if let ciphertext, let piece = plan.pieces.first {
            return try await copying { try await ciphertext.put(piece, if: conditions) }
        }
        var request = PutRequest(address, length: plan.result.size)
        request.attributes = plan.attributes
        request.conditions = conditions
        request.checksum = .crc64nvme
        _ = try await copying {
            try await objects.put(request, body: source(plan.pieces), copying: KnownDigests())
        }
    }

    /// Set for SSE-C and SSE-KMS, whose bodies are copied without decryption.
    private var ciphertext: CiphertextCopy? {
        plan.customerKey.map {
            CiphertextCopy(
                objects: objects, observer: observer, address: address,
                attributes: plan.attributes, encryption: .withoutKey($0))
        }
    }

    /// Writes the copy as a multipart upload. After a failure, the upload stays open until the next
    /// run aborts it or it expires.
    private func upload(if conditions: WriteConditions) async throws {
        try await abortEarlierUploads()
        var create = CreateUploadRequest(address, owner: Salvage.owner)
        create.attributes = plan.attributes
        let created = try await objects.createUpload(create, ciphertext?.encryption ?? .standard)
        let upload = UploadAddress(address, upload: created.upload)
        var parts: [CompleteUploadRequest.Part] = []
        for pieces in plan.parts {
            let request = PutPartRequest(
                upload, number: parts.count + 1, length: pieces.reduce(0) { $0 + $1.size })
            let part = try await copying {
                if let ciphertext, let piece = pieces.first {
                    return try await ciphertext.putPart(piece, as: request.number, of: upload)
                }
                return try await objects.putPart(
                    request, body: source(pieces), copying: KnownDigests())
            }
            parts.append(CompleteUploadRequest.Part(number: part.number, etag: part.etag))
        }
        var complete = CompleteUploadRequest(upload, parts: parts)
        complete.conditions = conditions
        _ = try await objects.completeUpload(complete)
    }

    private func abortEarlierUploads() async throws {
        var request = ListUploadsRequest(bucket: address.bucket)
        request.prefix = address.key.bytes
        for earlier in try await objects.listUploads(request).uploads
        where earlier.key == address.key && earlier.owner == Salvage.owner {
            try await objects.abortUpload(UploadAddress(address, upload: earlier.upload))
        }
    }

    /// Runs `body` with the memory of a copy reserved. Retries on SlowDown.
    private func copying<Value>(_ body: () async throws -> Value) async throws -> Value {
        var attempt = 1
        while true {
            do {
                let reservation = try await objects.reserveMemory(objects.memoryForCopy)
                defer { withExtendedLifetime(reservation) {} }
                return try await body()
            } catch {
                guard case .slowDown? = error as? ObjectStoreError,
                    attempt < SalvageLimits.attemptsMax
                else { throw error }
            }
            attempt += 1
            try await objects.clocks.sleep(for: SalvageLimits.retryPause)
        }
    }

    private func source(_ pieces: [SalvagePlan.Piece]) -> sending LostSource {
        // Pieces are never multipart bodies, so the reader never uses this dummy bucket id.
        LostSource(
            pieces[...], reading: objects.readContext(BucketID(rawValue: 0)), observer: observer)
    }
}

/// The decrypted bytes of several bodies, one after the other.
private struct LostSource: ByteSource {
    private var pieces: ArraySlice<SalvagePlan.Piece>
    private let reading: ChunkReadContext
    private let observer: any SalvageObserver
    private var reader: BodyReader?

    init(
        _ pieces: ArraySlice<SalvagePlan.Piece>, reading: ChunkReadContext,
        observer: any SalvageObserver
    ) {
        self.pieces = pieces
        self.reading = reading
        self.observer = observer
    }

    mutating func next() async throws -> ByteBuffer? {
        while true {
            try observer.checkRunning()
            if let bytes = try await reader?.next() {
                observer.note(.copied(bytes: bytes.readableBytes))
                return bytes
            }
            guard let piece = pieces.popFirst() else { return nil }
            reader = BodyReader(
                reading, try ReadCursor(piece.body, size: piece.size, range: 0..<piece.size),
                blocksMax: ObjectStoreLimits.fetchBlocksMax)
        }
    }
}
