import Cloud
import Core
import S3

/// Signs and sends path-style requests to the S3 service of a target, and retries transient
/// failures.
struct S3TargetClient: Sendable {
    var transport: any CloudTransport = HTTPTransport.shared
    var retryPause = BackupLimits.retryPause
    private let endpoint: CloudEndpoint
    private let signer: SigV4Signer
    private let name: String

    init(_ settings: S3TargetSettings, for location: BackupLocation) throws(BackupError) {
        guard let url = settings.endpoint, let accessKey = settings.accessKey,
            let secret = settings.secretKey
        else {
            let missing = [
                ("BACKUP_S3_ENDPOINT", settings.endpoint),
                ("BACKUP_S3_ACCESS_KEY", settings.accessKey),
                ("BACKUP_S3_SECRET_KEY", settings.secretKey),
            ].filter { $0.1 == nil }.map(\.0)
            throw .invalid(
                "\(location) needs \(missing.joined(separator: ", ")); an S3 target has its own "
                    + "endpoint and credentials, and never uses the AWS_ variables")
        }
        guard let endpoint = CloudEndpoint(url) else {
            throw .invalid("BACKUP_S3_ENDPOINT is not a URL; use http://host:port or https://host")
        }
        self.endpoint = endpoint
        signer = SigV4Signer(accessKey: accessKey, secret: secret, region: settings.region)
        name = "\(location) at \(endpoint)"
    }

    /// - Parameter tolerated: Error codes that are returned as a reply.
    func send(
        _ method: String, _ target: String, headers: [(String, String)] = [], body: [UInt8] = [],
        replyBytesMax: Int = BackupLimits.listingBytesMax, tolerating tolerated: Set<String> = []
    ) async throws -> CloudReply {
        let payload = Hex.encode(Digest.of(body, .sha256))
        var failure = BackupError.unreachable(location: name, reason: "no attempt was made")
        for attempt in 0..<BackupLimits.requestAttemptsMax {
            if attempt > 0 { try await Task.sleep(for: retryPause * (1 << (attempt - 1))) }
            var head = S3RequestHead(
                method: method, target: target,
                headers: S3Headers([("host", endpoint.authority)] + headers))
            signer.sign(&head, payload: payload, now: SystemClocks().wall)
            let request = CloudRequest(
                method, endpoint, target, headers: head.headers.filter { $0.name != "host" },
                body: body, replyBytesMax: replyBytesMax)
            let reply: CloudReply
            do {
                reply = try await sendWithTimeout(request)
            } catch let error as CloudError {
                try Task.checkCancellation()
                failure = .unreachable(location: name, reason: Self.reason(error))
                continue
            }
            guard let (code, message) = Self.fault(in: reply, method: method),
                !tolerated.contains(code)
            else { return reply }
            if reply.status == 507 || Self.fullCodes.contains(code) {
                throw BackupError.full(location: name)
            }
            failure = refusal("\(reply.status) \(code): \(message)" + Self.advice(reply.status))
            let isTransient =
                reply.status >= 500 || [200, 429].contains(reply.status) || code == "RequestTimeout"
            if !isTransient { break }
        }
        throw failure
    }

    func refusal(_ reason: String) -> BackupError { .refused(location: name, reason: reason) }

    func document(of reply: CloudReply) throws(BackupError) -> XMLElement {
        let bounds = XMLReader.Bounds(bytesMax: BackupLimits.listingBytesMax, elementsMax: 100_000)
        do {
            return try XMLReader.read(reply.body, within: bounds)
        } catch {
            throw refusal("the response is not from an S3 service; check BACKUP_S3_ENDPOINT")
        }
    }

    /// The transport's own deadline does not cover a response body that stalls.
    private func sendWithTimeout(_ request: CloudRequest) async throws -> CloudReply {
        try await withThrowingTaskGroup(of: CloudReply.self) { group in
            group.addTask { try await transport.send(request, within: BackupLimits.requestTimeout) }
            group.addTask {
                try await Task.sleep(for: BackupLimits.requestTimeout)
                throw CloudError.late(request.name)
            }
            defer { group.cancelAll() }
            guard let reply = try await group.next() else { throw CancellationError() }
            return reply
        }
    }

    private static let fullCodes: Set = [
        "InsufficientStorage", "QuotaExceeded", "XMinioStorageFull",
        "XMinioAdminBucketQuotaExceeded",
    ]

    /// CompleteMultipartUpload may report an error in the body of a 200.
    private static func fault(
        in reply: CloudReply, method: String
    ) -> (code: String, message: String)? {
        if reply.isFine, method != "POST" { return nil }
        guard let root = try? XMLReader.read(reply.body), root.name == "Error" else {
            return reply.isFine ? nil : ("error", "the response is not an S3 error")
        }
        return (
            (root.text(of: "Code") ?? "").prefix(64).printable,
            (root.text(of: "Message") ?? "").prefix(300).printable
        )
    }

    private static func advice(_ status: Int) -> String {
        switch status {
        case 301, 307, 400: " (check BACKUP_S3_ENDPOINT and BACKUP_S3_REGION)"
        case 403: " (check BACKUP_S3_ACCESS_KEY, BACKUP_S3_SECRET_KEY and their permissions)"
        default: ""
        }
    }

    private static func reason(_ error: CloudError) -> String {
        if case .unreachable(_, let reason) = error { return reason }
        return "\(error)"
    }
}
