import Cloud
import NIOCore
import S3

/// Writes one object, holding one part in memory. A file below the part size is a single PUT.
actor S3Upload: TargetUpload {
    private let client: S3TargetClient
    private let path: String
    private let partBytes: Int
    private var part: [UInt8] = []
    /// The path with the upload's ID, once the multipart upload exists.
    private var uploadPath: String?
    private var etags: [String] = []

    init(client: S3TargetClient, path: String, partBytes: Int) {
        self.client = client
        self.path = path
        self.partBytes = partBytes
    }

    /// All parts but the last have the same size, as some services require.
    func append(_ bytes: ByteBuffer) async throws {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            if part.count == partBytes { try await sendPart() }
            let count = min(bytes.readableBytes, partBytes - part.count)
            part.reserveCapacity(partBytes)
            bytes.withUnsafeReadableBytes {
                part.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[..<count]))
            }
            bytes.moveReaderIndex(forwardBy: count)
        }
    }

    func finish() async throws {
        guard let uploadPath else {
            _ = try await client.send("PUT", path, body: part)
            return
        }
        try await sendPart()
        var document = XMLWriter()
        document.openRoot("CompleteMultipartUpload")
        for (index, etag) in etags.enumerated() {
            document.open("Part")
            document.element("PartNumber", index + 1)
            document.element("ETag", etag)
            document.close("Part")
        }
        document.close("CompleteMultipartUpload")
        // A retry finds no upload if the first attempt completed it. The writer checks the sizes
        // of all files before it writes the manifest.
        _ = try await client.send(
            "POST", uploadPath, headers: [("content-type", "application/xml")],
            body: document.bytes, tolerating: ["NoSuchUpload"])
        self.uploadPath = nil
    }

    func abort() async throws {
        part = []
        guard let uploadPath else { return }
        _ = try await client.send("DELETE", uploadPath, tolerating: ["NoSuchUpload"])
    }

    private func sendPart() async throws {
        let target = try await begin() + "&partNumber=\(etags.count + 1)"
        guard let etag = try await client.send("PUT", target, body: part).headers["etag"] else {
            throw client.refusal("the response to UploadPart has no ETag")
        }
        etags.append(etag)
        part.removeAll(keepingCapacity: true)
    }

    private func begin() async throws -> String {
        if let uploadPath { return uploadPath }
        let reply = try await client.send("POST", path + "?uploads")
        guard let id = try client.document(of: reply).text(of: "UploadId") else {
            throw client.refusal("the response to CreateMultipartUpload has no upload ID")
        }
        let created = path + "?uploadId=\(PercentCoding.encoded(id))"
        uploadPath = created
        return created
    }
}
