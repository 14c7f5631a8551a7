import Core
import ObjectStore
import S3
import S3Client

/// A path-style request to a replication target.
struct TargetRequest: Sendable {
    enum Body: Sendable {
        /// Signed.
        case bytes([UInt8])
        /// Sent as `UNSIGNED-PAYLOAD` within the bandwidth limit, so a signed header must carry
        /// its digest.
        case stream(@Sendable () async throws -> ObjectBody)
    }

    var method: String
    /// Empty: the service.
    var bucket: String
    var key: ObjectKey?
    var query: [(String, String)] = []
    /// All are signed.
    var headers: [(String, String)] = []
    /// A storage class that is asked for unless the store refuses it.
    var preferredClass: String?
    var body = Body.bytes([])
    /// Sent before a streamed body, and counted in its length.
    var prefix: [UInt8] = []
    var idleLimit = ReplicationLimits.idle

    /// Percent-encoded path and query.
    var target: String {
        let path = key.map { S3Client.path(bucket: bucket, key: $0.description) } ?? "/" + bucket
        let parameters = query.map { "\($0)=\(PercentCoding.encoded($1))" }
        return query.isEmpty ? path : path + "?" + parameters.joined(separator: "&")
    }

    mutating func attach(document: [UInt8]) {
        body = .bytes(document)
        headers.append(("content-type", "application/xml"))
        headers.append(("content-md5", Base64.encode(Digest.of(document, .md5))))
    }
}

struct TargetResponse: Sendable {
    let status: Int
    let headers: S3Headers
    let body: [UInt8]
    /// `nil` for a success.
    let fault: RemoteFault?

    /// A POST may report an error in the body of a 200.
    init(status: Int, headers: S3Headers, body: [UInt8], method: String) {
        (self.status, self.headers, self.body) = (status, headers, body)
        let isSuccess = (200..<300).contains(status)
        guard !isSuccess || method == "POST" else {
            fault = nil
            return
        }
        let parsed = RemoteFault(status: status, headers: headers, body: body)
        fault = isSuccess && parsed.code.isEmpty ? nil : parsed
    }

    /// - Parameter right: The policy actions that the request needs, for the error.
    @discardableResult
    func checked(needing right: String) throws(ReplicationError) -> Self {
        if let fault { throw ReplicationError(fault, needing: right) }
        return self
    }

    func document(_ root: String) throws(ReplicationError) -> XMLElement {
        let bounds = XMLReader.Bounds(
            bytesMax: ReplicationLimits.responseBytes, elementsMax: 100_000)
        guard let element = try? XMLReader.read(body, within: bounds), element.name == root else {
            throw .failed("the target did not send a \(root): check that its URL is an S3 API")
        }
        return element
    }
}
