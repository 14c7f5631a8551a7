import HTTPTransport
import S3Base

/// Writes one object by S3's multipart protocol.
actor S3Upload: PartWriter {
    private let client: S3Client
    private let path: String
    /// The path with the upload's ID, once the multipart upload exists.
    private var uploadPath: String?
    private var etags: [String] = []

    init(client: S3Client, path: String) {
        self.client = client
        self.path = path
    }

    func send(_ part: [UInt8]) async throws {
        let target = try await begin() + "&partNumber=\(etags.count + 1)"
        guard let etag = try await client.send("PUT", target, body: part).headers["etag"] else {
            throw client.failure(.unusable("the response to UploadPart has no ETag"))
        }
        etags.append(etag)
    }

    func finish(with part: [UInt8]) async throws {
        guard let uploadPath else {
            _ = try await client.send("PUT", path, body: part)
            return
        }
        try await send(part)
        // A retry finds no upload if the first attempt completed it.
        _ = try await client.send(
            "POST", uploadPath, headers: [("content-type", "application/xml")],
            body: S3Client.completion(of: zip(1..., etags)), tolerating: ["NoSuchUpload"])
        self.uploadPath = nil
    }

    func abort() async throws {
        guard let uploadPath else { return }
        _ = try await client.send("DELETE", uploadPath, tolerating: ["NoSuchUpload"])
    }

    private func begin() async throws -> String {
        if let uploadPath { return uploadPath }
        let reply = try await client.send("POST", path + "?uploads")
        guard let id = try client.document(of: reply).text(of: "UploadId") else {
            throw client.failure(
                .unusable("the response to CreateMultipartUpload has no upload ID"))
        }
        let created = path + "?uploadId=\(PercentCoding.encoded(id))"
        uploadPath = created
        return created
    }
}

extension S3Client {
    /// The document of CompleteMultipartUpload, from the parts' numbers and ETags.
    package static func completion(of parts: some Sequence<(Int, String)>) -> [UInt8] {
        var document = XMLWriter()
        document.openRoot("CompleteMultipartUpload")
        for (number, etag) in parts {
            document.open("Part")
            document.element("PartNumber", number)
            document.element("ETag", etag)
            document.close("Part")
        }
        document.close("CompleteMultipartUpload")
        return document.bytes
    }
}
