import Access
import Audit
import HTTPServer
import HTTPTypes
import NIOCore
import NIOHTTP1
import ObjectStore
import S3

/// Responds to one request to a bucket's website.
///
/// Every object is read as an anonymous GetObject, whatever credentials the request has, and the
/// query never reaches it. Errors are HTML.
struct WebsiteHandler {
    let s3: S3Handler
    let cors: CORSHandler
    let bucket: String
    let exchange: Exchange
    let audit: RequestAudit?

    /// The headers that a bucket policy's conditions can test.
    private static let clientHeaders: Set = ["referer", "user-agent"]
    /// These headers apply to the requested page, and not to an error document.
    private static let selectingHeaders: Set = [
        "range", "if-range", "if-match", "if-none-match", "if-modified-since",
        "if-unmodified-since",
    ]

    private var context: GatewayContext { s3.context }
    private var isHead: Bool { exchange.head.method == "HEAD" }

    func respond() async throws -> Reply {
        audit?.names(
            operation: Route.website(bucket: bucket).operationName, bucket: bucket, key: nil)
        try context.requireContact()
        try context.requireEncryptionKey()
        do {
            switch exchange.head.method {
            case "GET", "HEAD": return try await serve()
            case "OPTIONS":
                let target = S3Target(bucket: bucket, key: nil)
                return try await cors.preflight(exchange, target: target)
            default:
                var reply = try errorPage(
                    S3Error(.methodNotAllowed, details: [("Method", exchange.head.method)]))
                reply.fields[.allow] = "GET, HEAD, OPTIONS"
                return reply
            }
        } catch {
            return try errorPage(error)
        }
    }

    private func serve() async throws -> Reply {
        // Redirects need no permission, but they are public too.
        guard !s3.access.blocksPublicAccess else { throw S3Error(.accessDenied) }
        guard let settings = try await s3.access.bucket(named: bucket) else {
            throw S3Error(.noSuchBucket, details: [("BucketName", bucket)])
        }
        exchange.varyByOrigin(ifRulesIn: settings)
        let website = try settings.requiredWebsite()
        let request = try WebsiteRequest(
            exchange.head, isSecure: exchange.location.hasPrefix("https:"))
        if let redirect = website.redirect(for: request) {
            try context.admit(exchange, for: settings.owner)
            return Reply(redirect)
        }
        let key = website.key(for: request)
        do {
            return try await page(key)
        } catch {
            return try await recover(from: error, key: key, request, website)
        }
    }

    /// The object, or its redirect, which conditions and ranges do not apply to.
    private func page(_ key: [UInt8]) async throws -> Reply {
        let location: String?
        var reply: Reply
        do {
            reply = try await read(key, isHead: isHead, isRequested: true)
            location = reply.fields[.websiteRedirect]
        } catch ObjectStoreError.notModified(let info) {
            reply = Reply(304)
            reply.code = S3ErrorCode.notModified.rawValue
            ObjectFields.addNotModified(info, query: nil, to: &reply.fields)
            location = info.websiteRedirect
        } catch let error as ObjectStoreError
            where [412, 416].contains(S3Error(storeError: error).status)
        {
            location = try await read(key, isHead: true).fields[.websiteRedirect]
            reply = try errorPage(error)
        }
        return location.map { Reply(WebsiteRedirect(objectLocation: $0)) } ?? reply
    }

    /// Handles a failed read by trying, in S3's order: a folder of that name, a routing rule, the
    /// error document.
    private func recover(
        from failure: any Error, key: [UInt8], _ request: WebsiteRequest,
        _ website: WebsiteConfiguration
    ) async throws -> Reply {
        let error = try Self.s3Error(failure, key: key)
        let outcome = exchange.grant?.outcome
        if [403, 404].contains(error.status), let redirect = request.folderRedirect,
            try await isReadable(website.folderIndexKey(for: request))
        {
            return Reply(redirect)
        }
        audit?.keep(outcome)
        // This also logs a failure of the cluster.
        var reply = try errorPage(failure, key: key)
        if let redirect = website.redirect(for: request, errorStatus: error.status) {
            return Reply(redirect)
        }
        guard error.status < 500, let errorKey = website.errorKey else { return reply }
        do {
            reply = try await read(errorKey, isHead: isHead)
            reply.fields[.acceptRanges] = nil
            reply.describe(error)
        } catch let second {
            reply.body = body(of: error, errorDocumentFailure: try reported(second, key: errorKey))
        }
        return reply
    }

    // MARK: Objects

    private func isReadable(_ key: [UInt8]) async throws -> Bool {
        do {
            _ = try await read(key, isHead: true)
            return true
        } catch {
            guard try Self.s3Error(error).status < 500 else { throw error }
            return false
        }
    }

    /// - Parameter isRequested: It is the object that the client asked for, so the request's range
    ///   and conditions apply, and the audit log names it.
    private func read(_ key: [UInt8], isHead: Bool, isRequested: Bool = false) async throws -> Reply
    {
        var headers = S3Headers()
        for (name, value) in exchange.head.headers
        where Self.clientHeaders.contains(name)
            || isRequested && Self.selectingHeaders.contains(name)
        {
            headers.append(name, value)
        }
        let head = S3RequestHead(
            method: isHead ? "HEAD" : "GET", path: exchange.head.path, headers: headers)
        let call = S3Call(
            exchange: exchange, head: head, target: S3Target(bucket: bucket, key: key),
            query: try S3Query(""), identity: nil, audit: isRequested ? audit : nil, isWebsite: true
        )
        let operation: S3Operation = isHead ? .headObject : .getObject
        return try await s3.authorized(operation, call) {
            try await s3.perform(operation, $0)
        }
    }

    // MARK: Errors

    /// - Throws: `error` itself if it is not one of S3, such as a cancellation.
    private static func s3Error(_ error: any Error, key: [UInt8]? = nil) throws -> S3Error {
        if let error = error as? S3Error { return error }
        guard let error = error as? ObjectStoreError else { throw error }
        guard error == .noSuchKey, let key else { return S3Error(storeError: error) }
        return S3Error(.noSuchKey, details: [("Key", String(decoding: key, as: UTF8.self))])
    }

    /// Logs a failure of the cluster, as the S3 API does.
    private func reported(_ failure: any Error, key: [UInt8]) throws -> S3Error {
        _ = context.reply(to: failure, exchange)
        return try Self.s3Error(failure, key: key)
    }

    /// The S3 API's response to the failure, with HTML in the place of XML.
    private func errorPage(_ failure: any Error, key: [UInt8]? = nil) throws -> Reply {
        let error = try Self.s3Error(failure, key: key)
        var reply = context.reply(to: failure, exchange)
        reply.fields[.contentType] = "text/html; charset=utf-8"
        reply.body = body(of: error, errorDocumentFailure: nil)
        reply.describe(error)
        return reply
    }

    private func body(of error: S3Error, errorDocumentFailure: S3Error?) -> Reply.Body {
        let phrase = HTTPResponseStatus(statusCode: error.status).reasonPhrase
        let html = error.page(
            title: "\(error.status) \(phrase)",
            requestID: exchange.id, errorDocumentFailure: errorDocumentFailure)
        return isHead ? .omitted(length: html.utf8.count) : .bytes(ByteBuffer(string: html))
    }
}

extension Reply {
    fileprivate init(_ redirect: WebsiteRedirect) {
        self.init(redirect.status, fields: [.location: redirect.location])
    }

    /// A HEAD and an error document show the error only in these fields.
    fileprivate mutating func describe(_ error: S3Error) {
        status = error.status
        code = error.code.rawValue
        fields[.errorCode] = code
        fields[.errorMessage] = error.message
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
