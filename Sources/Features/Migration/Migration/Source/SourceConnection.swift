import Core
import HTTPTransport
import NIOSSL
import ObjectStore
import S3
import S3Client
import Synchronization

struct SourceRequest {
    var method = Download.Method.get
    /// Empty: the service.
    var bucket = ""
    var key: [UInt8] = []
    var query: [(name: String, value: [UInt8])] = []
    var headers: [(String, String)] = []
    var idleLimit = SourceLimits.idle
    /// It reads an object's bytes or headers, not a document about it.
    var readsObject = false
    var acceptsGzip = false
    /// It is for MinIO's admin API, which a release or a proxy may answer in any way.
    var isForAdminAPI = false

    mutating func add(_ name: String, _ value: String = "") {
        query.append((name, Array(value.utf8)))
    }

    var target: String {
        var target = [.slash] + PercentCoding.encode(bucket.utf8)
        if !key.isEmpty { target += [.slash] + PercentCoding.encode(key, keepsSlash: true) }
        for (index, item) in query.enumerated() {
            target += "\(index == 0 ? "?" : "&")\(item.name)=".utf8
            target += PercentCoding.encode(item.value)
        }
        return String(decoding: target, as: UTF8.self)
    }
}

enum SourceResponse<Content> {
    case success(Content)
    /// Specific to the request: outages and general refusals are thrown.
    case fault(RemoteFault)
}

/// The stores whose deviations from S3 cannot be seen in the affected response.
enum SourceProduct {
    case minIO, seaweedFS, cloudStorage

    /// MinIO lists this owner for all buckets and objects.
    static let minIOOwner = "02d6176db174dc93cb1b899f7c6078f08654445fe8cf1b6ce98d8855f66bdbf4"

    /// A reverse proxy may have replaced `Server`.
    init?(_ headers: S3Headers) {
        let server = headers["server"] ?? ""
        if server.lowercased().hasPrefix("minio") || headers.has("x-minio-error-code") {
            self = .minIO
        } else if server.hasPrefix("SeaweedFS")
            || headers.contains(where: { $0.name.hasPrefix("seaweed-") })
        {
            self = .seaweedFS
        } else if headers.isFromCloudStorage {
            self = .cloudStorage
        } else {
            return nil
        }
    }
}

/// Signs and sends the requests to a source, finds each bucket's region, and retries briefly.
final class SourceConnection: Sendable {
    private static let emptyPayload = Hex.encode(Digest.of([], .sha256))

    let configuration: SourceConfiguration
    private let tls: TLSConfiguration?
    private let firstRoute: S3Route
    private let routes = Mutex<[String: S3Route]>([:])
    private let recognized = Mutex<SourceProduct?>(nil)
    /// Whether MinIO appends the tag of its listing cache to markers; `nil` until a truncated page
    /// shows it. Other releases take such a tag for a part of the key, and skip keys.
    let tagsMarkers = Mutex<Bool?>(nil)
    /// Whether a listing of versions has had their metadata, as MinIO's have since 2023.
    let listsMetadata = Atomic(false)

    init(_ configuration: SourceConfiguration) throws(SourceError) {
        let route = try configuration.route()
        let tls = try configuration.tls()
        try configuration.checkCredentials()
        self.configuration = configuration
        self.tls = route.endpoint.isSecure ? tls : nil
        firstRoute = route
    }

    var endpoint: HTTPEndpoint { firstRoute.endpoint }
    var product: SourceProduct? { recognized.withLock { $0 } }

    func recognize(owner: XMLElement?) {
        guard owner?.text(of: "ID") == SourceProduct.minIOOwner else { return }
        recognized.withLock { $0 = $0 ?? .minIO }
    }

    func document(
        _ request: SourceRequest, bytesMax: Int = SourceLimits.documentBytes
    ) async throws(SourceError) -> SourceResponse<[UInt8]> {
        try await send(request) {
            guard let body = try await $0.collect(upTo: bytesMax, within: SourceLimits.listing)
            else {
                throw SourceError.refused("the source sent a document of over \(bytesMax) bytes")
            }
            return body
        }
    }

    /// - Parameter receive: Takes a 2xx. If the connection fails in it, the request is repeated.
    func send<Content>(
        _ request: SourceRequest, receive: (Download) async throws -> Content
    ) async throws(SourceError) -> SourceResponse<Content> {
        var pauses = SourceLimits.retryPauses[...]
        while true {
            do {
                return try await attempt(request, receive: receive)
            } catch {
                let failure = error as? SourceError ?? SourceError(connection: error, to: endpoint)
                guard case .unavailable = failure, !(error is Download.Timeout),
                    let pause = pauses.popFirst(), (try? await Task.sleep(for: pause)) != nil
                else { throw failure }
            }
        }
    }

    private func attempt<Content>(
        _ request: SourceRequest, mayMove: Bool = true, receive: (Download) async throws -> Content
    ) async throws -> SourceResponse<Content> {
        let route = routes.withLock { $0[request.bucket] ?? $0[""] } ?? firstRoute
        let download = try await start(request, on: route)
        recognized.withLock { $0 = $0 ?? SourceProduct(download.headers) }
        if (200..<300).contains(download.status) {
            if request.readsObject, !request.acceptsGzip, download.headers.mayBeDecompressed {
                var stored = request
                stored.acceptsGzip = true
                return try await attempt(stored, mayMove: mayMove, receive: receive)
            }
            // Awaiting the end keeps the connection for the next request.
            if request.method == .head { _ = try await download.next() }
            return .success(try await receive(download))
        }
        let body = try await download.collect(
            upTo: SourceLimits.errorBytes, within: SourceLimits.idle)
        let fault = RemoteFault(
            status: download.status, headers: download.headers, body: body ?? [])
        if request.isForAdminAPI, fault.status < 500 || fault.status == 501 { return .fault(fault) }
        if mayMove, let moved = fault.region.flatMap(route.moved) {
            routes.withLock {
                if $0.count >= SourceLimits.buckets { $0.removeAll() }
                $0[request.bucket] = moved
            }
            return try await attempt(request, mayMove: false, receive: receive)
        }
        if let refusal = fault.refusal(bucket: request.bucket, now: SystemClocks().wall) {
            throw refusal
        }
        // A HEAD has no document that would say NotImplemented.
        if fault.isTransient, fault.status != 501 || request.method == .get {
            throw SourceError.unavailable("the source responded with \(fault.summary)")
        }
        return .fault(fault)
    }

    private func start(_ request: SourceRequest, on route: S3Route) async throws -> Download {
        var signer = SigV4Signer(
            accessKey: configuration.accessKey, secret: configuration.secretKey,
            region: route.region)
        signer.sessionToken = configuration.sessionToken
        let target = request.target
        var head = S3RequestHead(
            method: request.method.rawValue, target: target,
            headers: S3Headers([("host", route.endpoint.authority)] + request.headers))
        signer.sign(&head, payload: Self.emptyPayload, now: SystemClocks().wall)
        // Unsigned, because proxies may change them.
        head.headers.append(SourceConfiguration.loopHeader, configuration.clusterID)
        head.headers.append("accept-encoding", request.acceptsGzip ? "gzip" : "identity")
        head.headers.append("user-agent", "dstorage-migration")
        return try await Download(
            request.method, "\(route.endpoint)\(target)", headers: head.headers, tls: tls,
            idleLimit: request.idleLimit)
    }
}

extension S3Headers {
    /// R2 and Cloud Storage decompress an object that was stored with `Content-Encoding: gzip`,
    /// unless the request accepts that. Always accepting it would let proxies compress the others.
    fileprivate var mayBeDecompressed: Bool {
        guard self["content-encoding"] != "gzip" else { return false }
        return self["x-goog-stored-content-encoding"] == "gzip"
            || self["etag"]?.hasPrefix("W/") == true
            || !has("content-length") && !has("content-range")
    }
}
