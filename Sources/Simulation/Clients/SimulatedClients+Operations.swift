import Core
import Foundation
import NIOCore
import ObjectStore

/// The clients' S3 operations, which record themselves in the history.
extension SimulatedClients {
    func address(_ key: String) throws(ObjectStoreError) -> ObjectAddress {
        ObjectAddress(bucket: Self.bucket, key: try ObjectKey(key.utf8))
    }

    /// Bytes that no other write has; they begin with the value's name.
    ///
    /// - Parameter isUpload: Its ETag is that of an upload of one part.
    func newValue(
        of size: Int? = nil, isUpload: Bool = false
    ) -> (name: String, body: [UInt8]) {
        nextValue += 1
        let name = "value-\(nextValue)"
        let body = Self.body(name, size ?? settings.sizes.randomElement(using: &time.random) ?? 40)
        let etag = Self.md5(body)
        written[isUpload ? Hex.encode(Self.md5(etag)) + "-1" : Hex.encode(etag)] = name
        return (name, body)
    }

    private static func md5(_ bytes: [UInt8]) -> [UInt8] {
        var digest = Digest(.md5)
        digest.update(bytes)
        return Array(digest.finish())
    }

    private static func body(_ name: String, _ size: Int) -> [UInt8] {
        var body = Array("\(name) \(size) ".utf8)
        let seed = name.utf8.reduce(UInt64(size)) { $0 &* 31 &+ UInt64($1) }
        var random = SeededRandom(seed: seed)
        let words = random.next(count: max(0, size - body.count + 7) / 8)
        words.withUnsafeBytes { body.append(contentsOf: $0) }
        body.removeLast(max(0, body.count - max(size, name.utf8.count + 8)))
        return body
    }

    /// - Returns: Whether the write was acknowledged.
    @discardableResult
    func put(
        _ key: String, if condition: ClientOperation.Condition = .always, match: String? = nil,
        by client: String, _ gateway: ObjectService, size: Int? = nil
    ) async -> Bool {
        let (name, body) = newValue(of: size)
        let ticket = history.begin(
            .put(key: key, value: name, if: condition), by: client, at: now())
        let begun = clocks.monotonic.milliseconds
        defer {
            let lasted = clocks.monotonic.milliseconds - begun
            if lasted > settings.putMillisecondsMax {
                problems.append("\(key): a write was answered after \(lasted) ms")
            }
        }
        do {
            var request = PutRequest(try address(key), length: body.count)
            request.conditions = WriteConditions(
                ifMatch: match, ifNoneMatchAny: condition == .absent)
            let write = Task { [request] in
                try await gateway.put(request, body: BufferSource(ByteBuffer(bytes: body)))
            }
            maybeDisconnect(write)
            _ = try await write.value
            history.end(ticket, .ok, at: now())
            return true
        } catch {
            end(ticket, key, condition, error)
            return false
        }
    }

    /// Sometimes cancels the write at a random point, as a gateway does when its client
    /// disconnects.
    private func maybeDisconnect<Value>(_ write: Task<Value, any Error>) {
        guard !settings.requiresSuccess, !isFinalWrite,
            Int.random(in: 0..<16, using: &time.random) == 0
        else { return }
        time.after(time.randomDelay(upTo: SimulatedTime.milliseconds(20))) { write.cancel() }
    }

    /// Records a failed write in the history, according to its error.
    func end(
        _ ticket: ClientHistory.Ticket, _ key: String, _ condition: ClientOperation.Condition,
        _ error: any Error
    ) {
        if settings.requiresSuccess, !Self.isOfConditions(error) {
            problems.append("\(key): a write failed though nothing is wrong: \(error)")
        }
        switch error {
        case ObjectStoreError.preconditionFailed where condition == .always:
            problems.append("\(key): a write without a condition was refused for one")
        case ObjectStoreError.preconditionFailed: history.end(ticket, .refused, at: now())
        case ObjectStoreError.noSuchKey where condition != .always:
            history.end(ticket, seeing: .read(key: key, value: nil), at: now())
        // Certainly without effect.
        case ObjectStoreError.slowDown: history.end(ticket, .failed, at: now())
        default: history.end(ticket, .unknown, at: now())
        }
    }

    private static func isOfConditions(_ error: any Error) -> Bool {
        switch error {
        case ObjectStoreError.preconditionFailed, ObjectStoreError.noSuchKey: true
        default: false
        }
    }

    /// A multipart upload of one part. Some are aborted, and some abandoned as by a crashed client.
    func upload(_ key: String, by client: String, _ gateway: ObjectService) async {
        let (name, body) = newValue(isUpload: true)
        var ticket: ClientHistory.Ticket?
        var condition = ClientOperation.Condition.always
        do {
            let address = try address(key)
            let created = try await gateway.createUpload(
                CreateUploadRequest(address, owner: "simulation"))
            let upload = UploadAddress(address, upload: created.upload)
            let part = try await gateway.putPart(
                PutPartRequest(upload, number: 1, length: body.count),
                body: BufferSource(ByteBuffer(bytes: body)))
            switch Int.random(in: 0..<8, using: &time.random) {
            case 0: try await gateway.abortUpload(upload)
            case 1: return
            default:
                condition = Bool.random(using: &time.random) ? .absent : .always
                ticket = history.begin(
                    .put(key: key, value: name, if: condition), by: client, at: now())
                var request = CompleteUploadRequest(
                    upload, parts: [.init(number: 1, etag: part.etag)])
                request.conditions.ifNoneMatchAny = condition == .absent
                _ = try await gateway.completeUpload(request)
                if let ticket { history.end(ticket, .ok, at: now()) }
            }
        } catch {
            if let ticket { end(ticket, key, condition, error) }
        }
    }

    func compareAndSet(_ key: String, by client: String, _ gateway: ObjectService) async {
        guard let (name, etag) = await read(key, by: client, gateway) else { return }
        await put(key, if: .match(name), match: etag, by: client, gateway)
    }

    /// Replaces an object's metadata or checksum by copying it onto itself. That must neither
    /// change the bytes nor undo a concurrent write, so it is not recorded in the history.
    ///
    /// - Parameter namesValue: Whether the metadata names the value that it is meant for.
    func replaceMetadata(
        _ key: String, namesValue: Bool = false, by client: String, _ gateway: ObjectService
    ) async {
        guard let (name, etag) = await read(key, by: client, gateway), !etag.contains("-") else {
            // Rewriting a multipart object would change its ETag.
            return
        }
        guard let address = try? address(key) else { return }
        var request = CopyRequest(from: address, to: address)
        request.replacement = ObjectAttributes(note: namesValue ? name : nil)
        request.sourceConditions.ifMatch = [etag]
        request.checksum = [nil, .crc32, .sha256].randomElement(using: &time.random) ?? nil
        // Any response is acceptable.
        _ = try? await gateway.copy(request)
    }

    func delete(_ key: String, by client: String, _ gateway: ObjectService) async {
        let ticket = history.begin(.delete(key: key), by: client, at: now())
        do {
            try await gateway.delete(try address(key))
            history.end(ticket, .ok, at: now())
        } catch {
            end(ticket, key, .always, error)
        }
    }

    /// - Returns: The value that was read; `nil` if there is none or the read failed.
    func read(
        _ key: String, by client: String, _ gateway: ObjectService
    ) async -> (name: String, etag: String)? {
        let ticket = history.begin(.read(key: key, value: nil), by: client, at: now())
        do {
            let found = try await gateway.get(GetRequest(try address(key)))
            var bytes: [UInt8] = []
            for try await piece in found.body { bytes.append(contentsOf: piece.readableBytesView) }
            let name = written[found.info.etag] ?? "unknown \(found.info.etag)"
            if !bytes.isSame(as: Self.body(name, Self.size(bytes))) {
                problems.append("\(key): the bytes of \(name) are others than were written")
            }
            if let meant = found.info.userMetadata.first?.value, meant != name {
                problems.append("\(key): \(name) has the metadata of \(meant)")
            }
            history.end(ticket, seeing: .read(key: key, value: name), at: now())
            return (name, found.info.etag)
        } catch ObjectStoreError.noSuchKey, ObjectStoreError.deleteMarker {
            history.end(ticket, seeing: .read(key: key, value: nil), at: now())
        } catch ObjectStoreError.damaged(let text) {
            problems.append("\(key): damaged: \(text)")
            history.end(ticket, .failed, at: now())
        } catch {
            if isFinalRead { finalFailure = "\(key) can't be read: \(error)" }
            if requiresReads {
                problems.append("\(key) can't be read, though copies enough are there: \(error)")
            }
            history.end(ticket, .failed, at: now())
        }
        return nil
    }

    /// The size that is written at the start of a body.
    private static func size(_ body: [UInt8]) -> Int {
        let words = body.prefix(40).split(separator: UInt8(ascii: " "))
        guard words.count > 1 else { return 0 }
        return Int(String(decoding: words[1], as: UTF8.self)) ?? 0
    }

    /// Lists all keys, with a random page size.
    func list(by client: String, _ gateway: ObjectService) async {
        let limit = [2, 3, 1_000].randomElement(using: &time.random) ?? 1_000
        var after = ""
        // Each page may hold fewer keys than were asked for, but not none.
        for _ in 0...settings.keys {
            guard let next = await page(after: after, limit: limit, by: client, gateway) else {
                return
            }
            after = next
        }
        problems.append("a listing in pages of \(limit) does not end")
    }

    /// - Returns: Where the next page begins; `nil` where there is none.
    private func page(
        after: String, limit: Int, by client: String, _ gateway: ObjectService
    ) async -> String? {
        let ticket = history.begin(
            .list(ClientOperation.Page(after: after)), by: client, at: now())
        do {
            var request = ListRequest(bucket: Self.bucket)
            request.limit = limit
            if !after.isEmpty { request.start = .after(Array(after.utf8)) }
            let page = try await gateway.list(request)
            var seen: [String: String] = [:]
            for object in page.objects {
                seen["\(object.key)"] = written[object.etag] ?? "unknown \(object.etag)"
            }
            let next = page.isTruncated ? String(decoding: page.nextMarker, as: UTF8.self) : nil
            let result = ClientOperation.Page(after: after, upto: next, seen: seen)
            history.end(ticket, seeing: .list(result), at: now())
            return next
        } catch {
            if isFinalRead { finalFailure = "no list can be had: \(error)" }
            history.end(ticket, .failed, at: now())
            return nil
        }
    }
}
