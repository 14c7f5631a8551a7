import Cloud
import Core
import S3Base

/// Sends path-style requests to the object store of a target, and retries transient failures. S3,
/// Google Cloud Storage and Azure Blob Storage all report errors in the same XML.
struct TargetClient: Sendable {
    var transport: any CloudTransport = HTTPTransport.shared
    var retryPause = BackupLimits.retryPause
    private let access: TargetAccess
    private let name: String

    init(_ location: BackupLocation, _ access: TargetAccess) {
        self.access = access
        name = "\(location)" + (access.configuredEndpoint.map { " at \($0)" } ?? "")
    }

    /// - Parameter tolerated: Error codes that are returned as a reply.
    func send(
        _ method: String, _ target: String, headers: [(String, String)] = [], body: [UInt8] = [],
        replyBytesMax: Int = BackupLimits.listingBytesMax, tolerating tolerated: Set<String> = []
    ) async throws -> CloudReply {
        var failure = BackupError.unreachable(location: name, reason: "no attempt was made")
        for attempt in 0..<BackupLimits.requestAttemptsMax {
            if attempt > 0 { try await Task.sleep(for: retryPause * (1 << (attempt - 1))) }
            var request = try await authorized(method, target, headers, body)
            request.replyBytesMax = replyBytesMax
            let reply: CloudReply
            do {
                reply = try await sendWithTimeout(request)
            } catch let error as CloudError {
                try Task.checkCancellation()
                failure = .unreachable(
                    location: name,
                    reason: "\(Self.reason(error)); check \(access.endpointAdvice) and the network")
                continue
            }
            guard let (code, message) = Self.fault(in: reply, method: method),
                !tolerated.contains(code)
            else { return reply }
            if reply.status == 507 || Self.fullCodes.contains(code) {
                throw BackupError.full(location: name)
            }
            failure = refusal(
                "\(reply.status) \(code): \(message)"
                    + (access.advice(status: reply.status).map { " (\($0))" } ?? ""))
            let isExpired = reply.status == 401 || Self.expiredCodes.contains(code)
            if isExpired, attempt == 0, access.renewCredentials() { continue }
            let isTransient =
                reply.status >= 500 || [200, 408, 429].contains(reply.status)
                || code == "RequestTimeout"
            if !isTransient { break }
        }
        throw failure
    }

    /// - Returns: Fewer bytes than asked for only at the end of the object.
    func read(_ path: String, _ range: Range<Int>) async throws -> [UInt8] {
        guard !range.isEmpty else { return [] }
        let reply = try await send(
            "GET", path, headers: [("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)")],
            replyBytesMax: max(range.count, CloudLimits.metadataBytesMax))
        guard reply.status == 206 || range.lowerBound == 0, reply.body.count <= range.count else {
            throw refusal("the service does not support range requests")
        }
        return reply.body
    }

    func refusal(_ reason: String) -> BackupError { .refused(location: name, reason: reason) }

    func document(of reply: CloudReply) throws(BackupError) -> XMLElement {
        let bounds = XMLReader.Bounds(bytesMax: BackupLimits.listingBytesMax, elementsMax: 100_000)
        do {
            return try XMLReader.read(reply.body, within: bounds)
        } catch {
            throw refusal(
                "the response is not from an object store; check \(access.endpointAdvice)")
        }
    }

    private func authorized(
        _ method: String, _ target: String, _ headers: [(String, String)], _ body: [UInt8]
    ) async throws -> CloudRequest {
        do {
            return try await access.request(method, target, headers: headers, body: body)
        } catch {
            try Task.checkCancellation()
            throw refusal("no instance credentials: \(error); \(access.identityAdvice)")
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

    private static let expiredCodes: Set = ["ExpiredToken", "InvalidToken", "TokenRefreshRequired"]

    /// CompleteMultipartUpload may report an error in the body of a 200.
    private static func fault(
        in reply: CloudReply, method: String
    ) -> (code: String, message: String)? {
        if reply.isFine, method != "POST" { return nil }
        guard let root = try? XMLReader.read(reply.body), root.name == "Error" else {
            return reply.isFine ? nil : ("error", "the response has no error document")
        }
        return (
            (root.text(of: "Code") ?? "").prefix(64).printable,
            (root.text(of: "Message") ?? "").prefix(300).printable
        )
    }

    private static func reason(_ error: CloudError) -> String {
        if case .unreachable(_, let reason) = error { return reason }
        return "\(error)"
    }
}
