import Audit
import Access
import HTTPServer
import Core
import HTTPTypes
import NIOCore
import ObjectStore
import S3

/// Uploads by HTML forms. A form is authorized as the PutObject that its fields stand for.
extension S3Handler {
    func respond(toForm exchange: Exchange, bucket: String, _ audit: RequestAudit?) async throws
        -> Reply
    {
        try context.requireEncryptionKey()
        return try await offEventLoop { try await postObject(exchange, bucket: bucket, audit) }
    }

    private func postObject(_ exchange: Exchange, bucket: String, _ audit: RequestAudit?)
        async throws -> Reply
    {
        try HeaderRules.check(exchange.head.headers, of: .postObject, method: "POST")
        let bodyBytes = try BodyProtection(exchange.head.headers, payload: .unsigned).bytes
        let (form, decoder) = try await context.beforeAuthentication(exchange) {
            try await Self.readFields(exchange)
        }
        let key = try form.key()
        audit?.names(bucket: bucket, key: key)
        let (identity, size) = try authenticate(form, bucket: bucket, audit)
        let call = S3Call(
            exchange: exchange, head: try form.head(of: exchange.head, bucket: bucket),
            target: S3Target(bucket: bucket, key: key), query: try S3Query(""), identity: identity,
            audit: audit)
        let (info, request) = try await authorized(.postObject, call) { request in
            if let bodyBytes {
                let framingMax = FormLimits.leadingBytesMax + FormLimits.trailingBytesMax
                try size.check(atLeast: bodyBytes - framingMax)
            }
            let protection = try BodyProtection(request.headers, payload: .unsigned)
            var put = try putRequest(request, length: nil, protectedBy: protection)
            put.lengthMax = bodyBytes
            let body = FormFileSource(exchange, decoder, size: size)
            return (try await request.objects.put(put, body: body), request)
        }
        let etag = ETag.quoted(info.etag)
        let success = FormSuccess(
            form, url: exchange.location, bucket: bucket, key: key, etag: etag)
        var reply = success.document.map { Reply.xml(success.status, $0) } ?? Reply(success.status)
        reply.fields.append(HTTPField(name: .location, value: success.location))
        Self.describe(stored: info, in: &reply.fields)
        ObjectFields.addEncryption(
            request.customerKey, info.kms, withContext: true, to: &reply.fields)
        request.addExpiration(of: info, to: &reply.fields)
        return reply
    }

    private static func readFields(_ exchange: Exchange) async throws -> (PostForm, FormDecoder) {
        var decoder = try FormDecoder(contentType: exchange.head.headers["content-type"])
        while let piece = try await exchange.nextPiece() {
            piece.withUnsafeReadableBytes { decoder.append($0) }
            if let form = try decoder.form() { return (form, decoder) }
        }
        try decoder.finish()
        throw S3Error(.incompleteBody)
    }

    /// Verifies the signature of the form's policy, and that the form satisfies it.
    ///
    /// - Returns: The signer, `nil` for an anonymous form, and the sizes that the file may have.
    private func authenticate(
        _ form: PostForm, bucket: String, _ audit: RequestAudit?
    ) throws(S3Error) -> (Authenticator.Identity?, FileSizeRange) {
        do {
            guard let claim = try FormClaim.parse(form) else { return (nil, FileSizeRange()) }
            audit?.claims(accessKey: claim.accessKey)
            let identity = try authenticator.authenticate(claim)
            audit?.authenticated(as: identity)
            let policy = try FormPolicy(of: claim)
            try policy.check(form, bucket: bucket, now: clocks.wall)
            return (identity, policy.size)
        } catch {
            audit?.denied()
            throw error
        }
    }
}
