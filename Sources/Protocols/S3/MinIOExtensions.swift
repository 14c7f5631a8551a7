/// What MinIO's clients can add to an S3 request. Each addition is performed or refused by name,
/// because ignoring it would report success for something else than the client asked for.
package enum MinIOExtensions {
    package static let forceDeleteHeader = "x-minio-force-delete"
    static let prefix = "x-minio-"
    /// Of headers that MinIO stores with an object. Objects that come from MinIO keep them.
    package static let metadataPrefix = "x-minio-meta-"
    /// Tells a MinIO not to ask the sites that it replicates to, which this server never does.
    private static let proxyHeader = "x-minio-source-proxy-request"
    /// Asks to unpack the uploaded archive.
    private static let extractHeader = "x-amz-meta-snowball-auto-extract"
    private static let adminPaths = ["/minio/admin/v", "/minio/kms/v"]

    /// - Throws: `NotImplemented`, naming the header.
    static func check(_ headers: S3Headers, of operation: S3Operation) throws(S3Error) {
        for (name, value) in headers {
            guard name.utf8.starts(with: prefix.utf8) else {
                if operation == .putObject, name == extractHeader, value.lowercased() == "true" {
                    throw .notImplemented(name)
                }
                continue
            }
            if name == proxyHeader || value.lowercased() == "false" { continue }
            if name == forceDeleteHeader, operation == .deleteObject || operation == .deleteBucket {
                continue
            }
            throw .notImplemented(name)
        }
    }

    /// - Throws: `InvalidArgument` for a value that is neither true nor false.
    package static func forcesDelete(_ headers: S3Headers) throws(S3Error) -> Bool {
        guard let value = try headers.single(forceDeleteHeader) else { return false }
        switch value.lowercased() {
        case "true", "t", "1": return true
        case "false", "f", "0": return false
        default: throw .invalidArgument(forceDeleteHeader, value, "Use true or false.")
        }
    }

    /// MinIO's admin API looks like keys of a bucket named `minio`. Objects that have such keys
    /// stay readable, and the operations that no admin request resembles stay available.
    static func isAdminRequest(_ head: S3RequestHead, target: S3Target, as operation: S3Operation)
        -> Bool
    {
        guard target.bucket == "minio",
            let path = adminPaths.first(where: { head.path.utf8.starts(with: $0.utf8) }),
            target.key?.starts(with: path.utf8.dropFirst("/minio/".utf8.count)) == true
        else { return false }
        let version = head.path.utf8.dropFirst(path.utf8.count).prefix { $0 != UInt8(ascii: "/") }
        guard Int(String(decoding: version, as: UTF8.self)) != nil else { return false }
        if head.headers["user-agent"]?.firstRange(of: "madmin-go") != nil { return true }
        return operation == .putObject || operation == .deleteObject || !operation.isSupported
    }
}
