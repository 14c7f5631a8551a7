import Core
import Foundation
import HTTPTransport
import Messages
import NIOCore
import ObjectStore
import S3
import S3Client
import Synchronization

extension RemoteBucket {
    /// MinIO's HEAD of an encrypted folder object has the encrypted ETag, unlike its GET.
    private static let encryptedETagLength = 96

    func head(_ key: ObjectKey, version: VersionID?) async throws(SourceError) -> SourceObject {
        if key.bytes.mayBeAlias, try await listed(key, version: nil) == nil { throw .notFound }
        for _ in 0...SourceLimits.retryPauses.count {
            do {
                return try await headOnce(key, version: version)
            } catch {
                guard error == .changed else { throw error }
            }
        }
        throw .unavailable("the source's responses about the object contradict each other")
    }

    func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) async throws(SourceError) -> (object: SourceObject, body: any SourceBody) {
        if range?.isEmpty == true {
            let object = try await head(key, version: version)
            guard object.head.etag == etag else { throw .changed }
            return (object, RemoteBody(nil, length: 0, from: connection.endpoint))
        }
        var request = try await objectRequest(key, version: version)
        if let range {
            request.headers.append(("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)"))
        }
        switch try await connection.send(request, receive: { $0 }) {
        case .fault(let fault): throw try await error(of: fault, key, version: version)
        case .success(let download):
            let object = try await object(key, version: version, headers: download.headers)
            // Not by If-Match, which SeaweedFS applies to the current version instead.
            guard object.head.etag == etag else { throw .changed }
            let sent = try ContentExtent(download.headers)
            guard sent.range == range ?? 0..<sent.size else {
                throw .unreadable("the source sent another range of it than the requested one")
            }
            return (
                object, RemoteBody(download, length: sent.range.count, from: connection.endpoint)
            )
        }
    }

    func tags(of key: ObjectKey, version: VersionID) async throws(SourceError) -> [ProtoTag] {
        if lacks(.tagging) { return [] }
        var request = try await request(for: key, version: version)
        request.add("tagging")
        switch try await connection.document(request) {
        case .success(let body): return try SourceObject.tags(document: body)
        case .fault(let fault) where fault.code == "NoSuchTagSet": return []
        case .fault(let fault) where fault.status == 501:
            noteLack(of: .tagging)
            return []
        case .fault(let fault):
            throw fault.error(ofObjectNeeding: "s3:GetObjectTagging and s3:GetObjectVersionTagging")
        }
    }

    /// Stores leave out the lock headers that the key may not read, so absent ones prove nothing.
    func completeLock(of key: ObjectKey, in head: inout ProtoObjectHead) async throws(SourceError) {
        guard try await settings().mayHaveLocks else { return }
        let version = VersionID(bytes: head.version)
        if !head.hasRetention,
            let root = try await lock("retention", key, version, right: "s3:GetObjectRetention")
        {
            try head.setRetention(
                mode: root.text(of: "Mode"), until: root.text(of: "RetainUntilDate"))
        }
        if head.legalHold == .none,
            let root = try await lock("legal-hold", key, version, right: "s3:GetObjectLegalHold"),
            root.text(of: "Status") == "ON"
        {
            head.legalHold = .on
        }
    }

    private func lock(
        _ subresource: String, _ key: ObjectKey, _ version: VersionID?, right: String
    ) async throws(SourceError) -> S3Base.XMLElement? {
        switch try await document(subresource, key: key, version: version) {
        case .absent, .unsupported: return nil
        case .denied:
            throw .unreadable("object locks cannot be read: the source's key needs \(right)")
        case .found(let body):
            guard let root = try? XMLReader.read(body) else { throw .malformedObject(subresource) }
            return root
        }
    }

    /// - Throws: `changed` if the object changes between two requests.
    private func headOnce(_ key: ObjectKey, version: VersionID?) async throws(SourceError)
        -> SourceObject
    {
        var request = try await objectRequest(key, version: version)
        request.method = .head
        switch try await connection.send(request, receive: { $0.headers }) {
        case .success(let headers):
            var object = try await self.object(key, version: version, headers: headers)
            if connection.product == .minIO, key.bytes.last == .slash,
                object.head.etag.utf8.count == Self.encryptedETagLength
            {
                object.headETag = object.head.etag
                guard
                    let entry = try await listed(
                        key, version: VersionID(bytes: object.head.version))
                else {
                    throw .changed
                }
                object.head.etag = entry.etag
            }
            return object
        case .fault(let fault) where fault.isMissingObject || fault.isDeleteMarker:
            throw try await error(of: fault, key, version: version)
        case .fault:
            // Only a GET's document tells a missing key from a missing bucket or a proxy's 404.
            request.method = .get
            request.headers.append(("range", "bytes=0-0"))
            guard case .fault(let fault) = try await connection.send(request, receive: { _ in })
            else { throw .changed }
            throw try await error(of: fault, key, version: version)
        }
    }

    private func objectRequest(
        _ key: ObjectKey, version: VersionID?
    ) async throws(SourceError) -> SourceRequest {
        var request = try await request(for: key, version: version)
        request.readsObject = true
        request.headers.append(("x-amz-checksum-mode", "ENABLED"))
        // MinIO then sends the tags along.
        if connection.product == .minIO {
            request.headers.append((TagSet.directiveHeaderName, "ACCESS"))
        }
        return request
    }

    private func object(
        _ key: ObjectKey, version: VersionID?, headers: S3Headers
    ) async throws(SourceError) -> SourceObject {
        var headers = headers
        if connection.product == .cloudStorage {
            let isVersioned = try await settings().mayHaveVersions
            headers = CloudStorage.translated(headers, isVersioned: isVersioned)
        }
        var object = try SourceObject(headers, from: connection.product)
        try check(VersionID(bytes: object.head.version), is: version)
        if !connection.configuration.checksETags { object.isETagDigest = false }
        object.undecodedHeader =
            (object.head.headers + object.head.userMetadata)
            .first { $0.value.unicodeScalars.contains("\u{FFFD}") }?.name
        if lacks(.tagging) { object.tags = [] }
        try await completeLock(of: key, in: &object.head)
        return object
    }

    /// A store without versions ignores the id.
    private func check(_ found: VersionID?, is requested: VersionID?) throws(SourceError) {
        guard let requested, found != requested else { return }
        guard requested.isNull else { throw .notFound }
        // The request may have left out the id, and versioning has been enabled since.
        forgetSettings()
        throw .changed
    }

    private func error(
        of fault: RemoteFault, _ key: ObjectKey, version: VersionID?
    ) async throws(SourceError) -> SourceError {
        if connection.product == .cloudStorage, version == nil, fault.isMissingObject,
            try await settings().mayHaveVersions
        {
            return try await cloudStorageMarker(of: key, version: nil)
        }
        guard fault.isDeleteMarker else {
            return fault.error(ofObjectNeeding: "s3:GetObject and s3:GetObjectVersion")
        }
        let id =
            fault.headers["x-amz-version-id"].flatMap { VersionID(anyText: $0) } ?? version ?? .null
        try check(id, is: version)
        if let modified = fault.headers["last-modified"].flatMap(HTTPDate.parse) {
            return .deleteMarker(id, modified: modified)
        }
        // MinIO gives a marker's time only in listings.
        guard let entry = try await listed(key, version: id) else {
            guard try await isHidden(key.bytes) else { return .notFound }
            let now = fault.headers["date"].flatMap(HTTPDate.parse)
            return .deleteMarker(id, modified: now ?? WallTime(milliseconds: 0))
        }
        guard entry.isMarker else { return .changed }
        return .deleteMarker(id, modified: WallTime(milliseconds: entry.modifiedMs))
    }
}

private final class RemoteBody: SourceBody {
    private let download: Download?
    private let length: Int
    private let endpoint: HTTPEndpoint
    private let received = Atomic(0)

    init(_ download: Download?, length: Int, from endpoint: HTTPEndpoint) {
        self.download = download
        self.length = length
        self.endpoint = endpoint
    }

    func next() async throws(SourceError) -> ByteBuffer? {
        let buffer: ByteBuffer?
        do {
            buffer = try await download?.next()
        } catch  where error is CancellationError || error is Download.Timeout {
            throw SourceError(connection: error, to: endpoint)
        } catch {
            throw cutShort
        }
        let total = received.add(buffer?.readableBytes ?? 0, ordering: .relaxed).newValue
        guard total <= length else { throw .unreadable("the source sent over \(length) bytes") }
        guard buffer != nil || total == length else { throw cutShort }
        return buffer
    }

    private var cutShort: SourceError {
        let count = received.load(ordering: .relaxed)
        return .unavailable("the download was cut short after \(count) of \(length) bytes")
    }
}
