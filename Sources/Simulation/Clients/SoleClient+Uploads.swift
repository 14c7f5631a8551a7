import Core
import NIOCore
import ObjectStore

/// Multipart uploads, with gaps between part numbers, resent parts and parts that the completion
/// omits.
extension SoleClient {
    private struct Parts {
        var sent: [Int: (pieces: [SoleContent.Piece], etag: String)] = [:]
        var numbers: [Int] { sent.keys.sorted() }

        func size(of number: Int) -> Int {
            sent[number]?.pieces.reduce(0) { $0 + $1.size } ?? 0
        }
    }

    func upload(_ gateway: ObjectService) async {
        // Sometimes use a key that already has uploads.
        let key = draw(0...2) == 0 ? one(of: bucket.uploads.values.sorted()) : nil
        let other = draw(0...3) == 0 ? anyKey() : nil
        await upload(key ?? other ?? newKey(), gateway)
    }

    private func upload(_ key: String, _ gateway: ObjectService) async {
        var begun: UploadID?
        do {
            let address = try address(key)
            let created = try await gateway.createUpload(
                CreateUploadRequest(address, owner: Self.owner))
            begun = created.upload
            bucket.uploads[created.upload] = key
            let upload = UploadAddress(address, upload: created.upload)
            let parts = try await send(to: upload, gateway)
            try await verify(parts, of: upload, gateway)
            switch draw(0...7) {
            case 0:
                try await gateway.abortUpload(upload)
                bucket.uploads[upload.upload] = nil
                await sendTooLate(to: upload, number: parts.numbers.first, gateway)
            // Leave the upload open until the bucket is deleted.
            case 1...2: try await verifyUploads(gateway)
            default: await complete(upload, key, parts, gateway)
            }
        } catch {
            recordError(error, "uploading \(key)")
            await abandon(begun, key, gateway)
        }
    }

    /// Checks that a refused deletion of the bucket has left its uploads intact.
    func expectUploads(_ gateway: ObjectService) async {
        do {
            try await verifyUploads(gateway)
        } catch {
            recordError(error, "listing uploads")
        }
    }

    /// Checks that a paged listing shows exactly the uploads in progress.
    private func verifyUploads(_ gateway: ObjectService) async throws {
        guard !bucket.hasUncertainUploads else { return }
        var request = ListUploadsRequest(bucket: bucket.name)
        request.limit = one(of: [1, 2, 1_000]) ?? 1_000
        var seen: [UploadID: String] = [:]
        for _ in 0...bucket.uploads.count {
            let page = try await gateway.listUploads(request)
            for upload in page.uploads { seen[upload.upload] = "\(upload.key)" }
            request.keyMarker = page.nextKeyMarker
            request.uploadMarker = page.nextUploadMarker
            if !page.isTruncated { break }
        }
        if seen != bucket.uploads {
            reportProblem(
                "uploads of \(seen.values.sorted()) are listed, \(request.limit) a page, and not of "
                    + "\(bucket.uploads.values.sorted())")
        }
    }

    /// Aborts an upload that may or may not exist.
    private func abandon(_ upload: UploadID?, _ key: String, _ gateway: ObjectService) async {
        do {
            guard let upload, bucket.uploads.removeValue(forKey: upload) != nil else {
                bucket.hasUncertainUploads = true
                return
            }
            try await gateway.abortUpload(UploadAddress(try address(key), upload: upload))
        } catch {
            bucket.hasUncertainUploads = true
        }
    }

    private func send(
        to upload: UploadAddress, _ gateway: ObjectService
    ) async throws -> Parts {
        var parts = Parts()
        var number = 0
        let count = draw(1...3)
        for place in 1...count {
            number += draw(1...4)
            let sizes = place == count ? settings.soleSizes.filter { $0 > 0 } : settings.partSizes
            guard let size = one(of: sizes) else { continue }
            // Sometimes send a part twice; the later one counts.
            for _ in 0...(draw(0...4) == 0 ? 1 : 0) {
                let copied = draw(0...3) == 0 ? try await copy(to: upload, number, gateway) : nil
                if let copied {
                    parts.sent[number] = copied
                    continue
                }
                let piece = newPiece(size)
                let part = try await gateway.putPart(
                    PutPartRequest(upload, number: number, length: size),
                    body: BufferSource(ByteBuffer(bytes: piece.bytes)))
                parts.sent[number] = ([piece], part.etag)
            }
        }
        return parts
    }

    /// Copies an existing object, or a range of it, into a part.
    private func copy(
        to upload: UploadAddress, _ number: Int, _ gateway: ObjectService
    ) async throws -> (pieces: [SoleContent.Piece], etag: String)? {
        guard let key = anyKey(), let source = bucket.objects[key], source.size > 0 else {
            return nil
        }
        var request = CopyPartRequest(upload, number: number, source: try address(key))
        let first = anyBoundary(of: source, atMost: source.size - 1)
        let last = max(first, anyBoundary(of: source, atMost: source.size - 1))
        let isWhole = draw(0...3) == 0
        if !isWhole { request.sourceRange = first...last }
        let part = try await gateway.copyPart(request)
        return (source.pieces(in: isWhole ? 0..<source.size : first..<last + 1), part.etag)
    }

    /// Checks that a refused completion has left the parts intact.
    private func expect(_ parts: Parts, of upload: UploadAddress, _ gateway: ObjectService) async {
        do {
            try await verify(parts, of: upload, gateway)
        } catch {
            recordError(error, "listing the parts of \(upload.object.key)")
        }
    }

    /// Checks a paged listing of the parts.
    private func verify(
        _ parts: Parts, of upload: UploadAddress, _ gateway: ObjectService
    ) async throws {
        var request = ListPartsRequest(upload)
        request.limit = one(of: [1, 2, 1_000]) ?? 1_000
        var seen: [Int: String] = [:]
        for _ in 0...parts.sent.count {
            let page = try await gateway.listParts(request)
            for part in page.parts { seen[part.number] = part.etag }
            request.after = page.nextAfter
            if !page.isTruncated { break }
        }
        if seen != parts.sent.mapValues(\.etag) {
            reportProblem("the parts \(seen.keys.sorted()) are listed, and not \(parts.numbers)")
        }
    }

    /// Resends one part while the upload is being completed with its earlier content.
    ///
    /// - Returns: A task whose result is whether the new part was accepted.
    private func replace(
        _ number: Int?, of upload: UploadAddress, _ gateway: ObjectService
    ) async -> Task<Bool, Never>? {
        guard let number else { return nil }
        let piece = newPiece(3_000)
        // Half of the parts are sent at once, and the others after a pause.
        let pause = max(0, draw(-200...200))
        let task = Task {
            do {
                _ = try await gateway.putPart(
                    PutPartRequest(upload, number: number, length: piece.size),
                    body: PacedSource(
                        ByteBuffer(bytes: piece.bytes), clocks: clocks, pauseMilliseconds: pause))
                return true
            } catch {
                return false
            }
        }
        try? await clocks.sleep(for: .milliseconds(draw(0...40)))
        return task
    }

    /// Checks that a completed or aborted upload accepts no part.
    private func sendTooLate(
        to upload: UploadAddress, number: Int?, _ gateway: ObjectService
    ) async {
        let bytes = newPiece(40).bytes
        do {
            _ = try await gateway.putPart(
                PutPartRequest(upload, number: number ?? 1, length: bytes.count),
                body: BufferSource(ByteBuffer(bytes: bytes)))
            reportProblem("\(upload.object.key) took a part after its upload had ended")
        } catch ObjectStoreError.noSuchUpload {
        } catch {
            recordError(error, "sending a part too late")
        }
    }

    /// Completes the upload with some of its parts. Only the last may be small.
    private func complete(
        _ upload: UploadAddress, _ key: String, _ parts: Parts, _ gateway: ObjectService
    ) async {
        let numbers = parts.numbers
        guard let last = numbers.last else { return }
        let used = numbers.filter {
            $0 == last
                || parts.size(of: $0) >= Limits.partBytesMin && draw(0...3) > 0
        }
        var request = CompleteUploadRequest(
            upload, parts: used.map { .init(number: $0, etag: parts.sent[$0]?.etag ?? "") })
        let expectsRefusal = bucket.objects[key] != nil && draw(0...1) == 0
        request.conditions.ifNoneMatchAny = expectsRefusal
        let racingPart = draw(0...3) == 0 ? await replace(one(of: used), of: upload, gateway) : nil
        do {
            let info = try await gateway.completeUpload(request)
            if let racingPart, await racingPart.value {
                reportProblem("\(key) was completed with a part that had been replaced")
            }
            // Retry, as a client that lost the response does.
            if !expectsRefusal, draw(0...3) == 0, let other = anyGateway,
                try await other.completeUpload(request).etag != info.etag
            {
                reportProblem("\(key), completed twice, has two ETags")
            }
            if expectsRefusal { reportProblem("\(key) was completed though it was there") }
            bucket.uploads[upload.upload] = nil
            var content = SoleContent(
                pieces: used.flatMap { parts.sent[$0]?.pieces ?? [] }, etag: info.etag,
                formerETag: bucket.objects[key]?.etag)
            var end = 0
            for number in used {
                content.parts[number] = end..<end + parts.size(of: number)
                end += parts.size(of: number)
            }
            bucket.objects[key] = content
            if draw(0...1) == 0 { await sendTooLate(to: upload, number: last, gateway) }
            // A client that lost the response may abort the upload. The object must stay.
            if draw(0...3) == 0 { try? await gateway.abortUpload(upload) }
            // Read only objects with several parts, to cover the boundaries between them.
            for _ in 0..<(used.count > 1 ? 2 : 0) { await read(key, anyGateway ?? gateway) }
        } catch ObjectStoreError.preconditionFailed where expectsRefusal {
            if settings.isThorough, racingPart == nil { await expect(parts, of: upload, gateway) }
            await abandon(upload.upload, key, gateway)
        } catch ObjectStoreError.invalidPart where racingPart != nil {
            await abandon(upload.upload, key, gateway)
        } catch {
            recordError(error, "completing \(key)")
            if draw(0...1) == 0 { try? await gateway.abortUpload(upload) }
            bucket.uploads[upload.upload] = nil
            bucket.hasUncertainUploads = true
            markUncertain(key)
        }
    }
}
