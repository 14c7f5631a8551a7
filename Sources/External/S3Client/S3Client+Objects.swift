import HTTPTransport
import S3Base

extension S3Client {
    package static func path(bucket: String, key: String) -> String {
        "/\(bucket)/" + PercentCoding.encoded(key, keepsSlash: true)
    }

    /// - Returns: Fewer bytes than asked for only at the end of the object.
    package func read(_ path: String, _ range: Range<Int>) async throws -> [UInt8] {
        guard !range.isEmpty else { return [] }
        let reply = try await send(
            "GET", path, headers: [("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)")],
            replyBytesMax: max(range.count, TransportLimits.replyBytesMax))
        guard reply.status == 206 || range.lowerBound == 0, reply.body.count <= range.count else {
            throw failure(.unusable("the service does not support range requests"))
        }
        return reply.body
    }

    /// Begins an object of `bytes` bytes. The caller checks afterwards that the object exists,
    /// because an upload that was aborted just before its end looks like a completed one.
    package func upload(_ path: String, bytes: Int) -> BufferedUpload {
        BufferedUpload(S3Upload(client: self, path: path), fileBytes: bytes)
    }
}
