import Audit
import Access
import HTTPServer
import Messages
import S3

extension S3Application {
    func getBucketWebsite(_ request: S3Request) async throws -> Reply {
        .xml(200, try request.bucketAccess().requiredWebsite().document)
    }

    func putBucketWebsite(_ request: S3Request) async throws -> Reply {
        try await access.require("A website configuration")
        let document = try await settings(of: request, bytesMax: WebsiteConfiguration.bytesMax)
        _ = try WebsiteConfiguration(document: document)
        try await changeDocuments(request) { _ in .put(.website, document) }
        return Reply(200)
    }

    func deleteBucketWebsite(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.website, request)
    }

    /// - Returns: `nil` unless the request's host is a website's.
    func websiteBucket(of head: S3RequestHead) -> String? {
        guard !configuration.websiteDomain.isEmpty else { return nil }
        return WebsiteRequest.bucket(
            inHost: head.headers["host"], domain: configuration.websiteDomain,
            apiDomain: configuration.domain)
    }

    /// Under `S3_DOMAIN` the bucket must exist: a node's own name may be in that domain too.
    func isBucketHost(_ head: S3RequestHead) -> Bool {
        if websiteBucket(of: head) != nil { return true }
        let bucket = S3Target.bucket(inHost: head.headers["host"], domain: configuration.domain)
        return bucket.map(access.isWatched) ?? false
    }

    func serveWebsite(
        _ bucket: String, _ exchange: Exchange, audit: RequestAudit?
    ) async throws -> Reply {
        let responder = WebsiteResponder(
            application: self, bucket: bucket, exchange: exchange, audit: audit)
        return try await responder.respond()
    }
}

extension BucketAccess {
    /// - Throws: `NoSuchWebsiteConfiguration`.
    func requiredWebsite() throws(S3Error) -> WebsiteConfiguration {
        guard let website = try website else {
            throw S3Error(.noSuchWebsiteConfiguration, details: [("BucketName", info.name)])
        }
        return website
    }
}
