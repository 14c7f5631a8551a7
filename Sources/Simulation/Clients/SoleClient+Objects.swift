import Core
import NIOCore
import ObjectStore

/// Writes, copies and deletes objects, and reads them whole or by range.
extension SoleClient {
    func put(_ key: String, _ gateway: ObjectService) async {
        guard let size = one(of: settings.soleSizes) else { return }
        var content = SoleContent(pieces: [newPiece(size)])
        content.formerETag = bucket.objects[key]?.etag
        let expectsRefusal = bucket.objects[key] != nil && draw(0...3) == 0
        let bytes = content.bytes
        if draw(0...2) == 0 { content.checksum = Self.checksum(of: bytes) }
        if draw(0...2) == 0 { content.note = "note-\(stepCount)" }
        do {
            var request = PutRequest(try address(key), length: size)
            request.conditions.ifNoneMatchAny = expectsRefusal
            request.checksum = content.checksum?.algorithm
            request.declaredChecksum = draw(0...1) == 0 ? content.checksum : nil
            request.attributes = ObjectAttributes(note: content.note)
            let source = PacedSource(
                ByteBuffer(bytes: bytes), clocks: clocks,
                pauseMilliseconds: size == settings.slowSize ? settings.slowPauseMilliseconds : 0)
            content.etag = try await gateway.put(request, body: source).etag
            if expectsRefusal { return reportProblem("\(key) was made though it was there") }
            bucket.objects[key] = content
        } catch ObjectStoreError.preconditionFailed where expectsRefusal {
        } catch {
            recordError(error, "putting \(key)")
            markUncertain(key)
        }
    }

    private static func checksum(of bytes: [UInt8]) -> ObjectChecksum {
        ObjectChecksum(algorithm: .sha256, value: Digest.of(bytes, .sha256))
    }

    /// Sends a body with a wrong digest, checksum or length. It must be refused and change nothing.
    func putInvalidBody(_ key: String, _ gateway: ObjectService) async {
        guard let size = one(of: settings.soleSizes), size > 0 else { return }
        var bytes = newPiece(size).bytes
        do {
            var request = PutRequest(try address(key), length: size)
            switch draw(0...2) {
            case 0: request.contentMD5 = [UInt8](repeating: 7, count: 16)
            case 1:
                request.checksum = .sha256
                request.declaredChecksum = Self.checksum(of: [7])
            default: bytes.removeLast()
            }
            _ = try await gateway.put(request, body: BufferSource(ByteBuffer(bytes: bytes)))
            reportProblem("\(key) was stored, though the body is not what it was said to be")
        } catch ObjectStoreError.badDigest {
        } catch ObjectStoreError.incompleteBody {
        } catch {
            recordError(error, "putting a broken body to \(key)")
        }
    }

    /// Marks the key's content as unknown.
    func markUncertain(_ key: String) {
        bucket.objects[key] = nil
        bucket.uncertainKeys.insert(key)
    }

    func copy(_ gateway: ObjectService) async {
        guard let source = anyKey(), var content = bucket.objects[source] else { return }
        let key = newKey()
        do {
            let copy = try await gateway.copy(
                CopyRequest(from: try address(source), to: try address(key)))
            (content.etag, content.formerETag) = (copy.etag, nil)
            content.parts = [:]
            bucket.objects[key] = content
        } catch {
            recordError(error, "copying \(source)")
            return markUncertain(key)
        }
        await read(key, anyGateway ?? gateway)
    }

    /// Replaces an object's metadata by copying it onto itself.
    func replaceMetadata(_ key: String, _ gateway: ObjectService) async {
        let note = "note-\(stepCount)"
        let expectsRefusal = draw(0...3) == 0
        do {
            var request = CopyRequest(from: try address(key), to: try address(key))
            if expectsRefusal { request.conditions.ifMatch = "another" }
            request.replacement = ObjectAttributes(note: note)
            let etag = try await gateway.copy(request).etag
            if expectsRefusal { reportProblem("\(key) was changed though it is another version") }
            bucket.objects[key]?.etag = etag
            bucket.objects[key]?.note = note
            // A multipart object is rewritten without its parts.
            bucket.objects[key]?.parts = [:]
            if settings.isThorough {
                await read(key, gateway)
                await list(gateway)
            }
        } catch ObjectStoreError.preconditionFailed where expectsRefusal {
        } catch {
            self.recordError(error, "changing the metadata of \(key)")
            markUncertain(key)
        }
    }

    func delete(_ key: String, _ gateway: ObjectService) async {
        let etag = draw(0...1) == 0 ? bucket.objects[key]?.etag : nil
        do {
            try await gateway.delete(
                try address(key), conditions: WriteConditions(ifMatch: etag))
            bucket.objects[key] = nil
        } catch {
            recordError(error, "deleting \(key)")
            markUncertain(key)
        }
    }

    /// Deletes with an `If-Match` that does not hold, which must be refused.
    func deleteWithWrongETag(_ key: String, _ gateway: ObjectService) async {
        do {
            try await gateway.delete(
                try address(key), conditions: WriteConditions(ifMatch: "another"))
            reportProblem("\(key) was deleted though it is another version")
        } catch ObjectStoreError.preconditionFailed {
        } catch {
            recordError(error, "deleting another version of \(key)")
        }
    }

    /// Deletes all objects with one command, which is atomic.
    func deleteAll(_ gateway: ObjectService) async {
        let keys = bucket.objects.keys.sorted()
        do {
            try await gateway.deleteMany(
                bucket: bucket.name, keys: try keys.map { try ObjectKey($0) })
            bucket.objects = [:]
        } catch {
            recordError(error, "deleting \(keys.count) objects")
            for key in keys { markUncertain(key) }
        }
    }

    /// Reads the whole object or a random range, which often starts or ends at a boundary.
    func read(_ key: String, _ gateway: ObjectService, isLast: Bool = false) async {
        guard let content = bucket.objects[key] else { return }
        let range = isLast ? nil : anyRange(of: content)
        do {
            var request = GetRequest(try address(key))
            request.range = range?.asked
            let part = range == nil && !isLast ? one(of: content.parts.keys.sorted()) : nil
            request.partNumber = part
            let found = try await gateway.get(request)
            var bytes: [UInt8] = []
            let isAbandoned = !isLast && draw(0...7) == 0
            for try await piece in found.body {
                // Abandon the download, as a client that disconnects does.
                if isAbandoned { return }
                bytes.append(contentsOf: piece.readableBytesView)
            }
            let wanted = range?.wanted ?? part.flatMap { content.parts[$0] } ?? 0..<content.size
            if found.info.size != content.size {
                reportProblem("\(key) has \(found.info.size) bytes instead of \(content.size)")
            } else if found.range != wanted || !bytes.isSame(as: Array(content.bytes[wanted])) {
                reportProblem("\(key): other bytes than were written, asked for \(wanted)")
            } else if let etag = content.etag, found.info.etag != etag {
                reportProblem("\(key) has the ETag \(found.info.etag), and not \(etag)")
            } else {
                verify(found.info, content, key)
            }
        } catch {
            recordError(error, "reading \(key)")
            if isLast { recordFinalFailure("\(key) can't be read: \(error)") }
        }
    }

    /// Checks a HEAD of the object, or of one of its parts.
    func head(_ key: String, _ gateway: ObjectService) async {
        guard let content = bucket.objects[key] else { return }
        do {
            var request = HeadRequest(try address(key))
            request.partNumber = one(of: content.parts.keys.sorted())
            let found = try await gateway.head(request)
            let range = request.partNumber.flatMap { content.parts[$0] } ?? 0..<content.size
            if found.info.size != content.size || found.range != range {
                reportProblem(
                    "\(key) says it has \(found.range) of \(found.info.size), not \(range)")
            }
            verify(found.info, content, key)
        } catch {
            recordError(error, "asking for \(key)")
        }
    }

    private func verify(_ info: ObjectInfo, _ content: SoleContent, _ key: String) {
        if info.userMetadata.first?.value != content.note {
            reportProblem("\(key) has other metadata than it was given last")
        }
        if let checksum = content.checksum, info.checksum != checksum {
            reportProblem("\(key) has another checksum than its bytes")
        }
    }

    /// Checks that a slow download succeeds although its object is replaced or deleted meanwhile.
    func readDuringReplacement(_ key: String, _ gateway: ObjectService) async {
        guard let content = bucket.objects[key], content.size > 0 else { return }
        do {
            let found = try await gateway.get(GetRequest(try address(key)))
            let begun = clocks.monotonic.milliseconds
            if draw(0...1) == 0 { await delete(key, gateway) } else { await put(key, gateway) }
            try await clocks.sleep(for: .milliseconds(draw(0...Int(graceMilliseconds) / 2)))
            var bytes: [UInt8] = []
            do {
                for try await piece in found.body {
                    bytes.append(contentsOf: piece.readableBytesView)
                }
            } catch {
                // The download may fail near the end of the garbage grace period.
                let lasted = clocks.monotonic.milliseconds - begun
                if lasted > UInt64(graceMilliseconds) * 9 / 10 { return }
                throw error
            }
            if !bytes.isSame(as: content.bytes) {
                reportProblem("\(key): other bytes while it was replaced")
            }
        } catch {
            recordError(error, "reading \(key) while it went")
        }
    }

    private func anyRange(of content: SoleContent) -> (asked: ByteRange, wanted: Range<Int>)? {
        let size = content.size
        guard size > 0, draw(0...2) > 0 else { return nil }
        let first = anyBoundary(of: content, atMost: size - 1)
        switch draw(0...3) {
        case 0: return (.from(first), first..<size)
        case 1:
            let count = draw(1...size + 10)
            return (.suffix(count), max(0, size - count)..<size)
        default:
            let last = max(first, anyBoundary(of: content, atMost: size + 1))
            return (.closed(first, last), first..<min(last + 1, size))
        }
    }

    /// A random offset, or one next to the end of a block, a part or the object.
    func anyBoundary(of content: SoleContent, atMost end: Int) -> Int {
        let block = draw(0...content.size / Limits.blockBytes) * Limits.blockBytes
        let part = content.pieces.prefix(draw(1...max(content.pieces.count, 1)))
            .reduce(0) { $0 + $1.size }
        let places = [
            draw(0...end), 0, end, block + draw(-1...1), part + draw(-1...1), part - 1,
        ]
        return min(max(one(of: places) ?? 0, 0), end)
    }
}

/// A body that is sent in small pieces, with a pause before each.
struct PacedSource: ByteSource {
    private static let pieceBytes = 64 << 10
    private var rest: ByteBuffer
    private let clocks: SimulatedClocks
    private let pauseMilliseconds: Int

    init(_ bytes: ByteBuffer, clocks: SimulatedClocks, pauseMilliseconds: Int) {
        rest = bytes
        self.clocks = clocks
        self.pauseMilliseconds = pauseMilliseconds
    }

    mutating func next() async throws -> ByteBuffer? {
        guard rest.readableBytes > 0 else { return nil }
        guard pauseMilliseconds > 0 else { return rest.readSlice(length: rest.readableBytes) }
        try await clocks.sleep(for: .milliseconds(pauseMilliseconds))
        return rest.readSlice(length: min(Self.pieceBytes, rest.readableBytes))
    }
}
