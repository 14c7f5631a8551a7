import HTTPServer
import HTTPTypes
import Logging
import ObjectStore
import S3

extension GatewayContext {
    /// The S3 response to whatever a handler has thrown. An error of an unknown type is the
    /// server's fault: it is logged, and gets a 500.
    func reply(to error: any Error, _ exchange: Exchange) -> Reply {
        switch error {
        case let error as S3Error: return .error(error, to: exchange)
        // A request's task is cancelled only when its connection closes.
        case _ where error is ClientConnectionError || Task.isCancelled:
            logger.debug(
                "a request failed",
                metadata: ["request.id": "\(exchange.id)", "error": "\(error)"])
            return .error(S3Error(.incompleteBody), to: exchange)
        case let error as ObjectStoreError: return reply(toStoreError: error, exchange)
        case let error as CatalogueClientError:
            return reply(toStoreError: ObjectStoreError(error), exchange)
        default:
            logger.error(
                "request failed with an unexpected error",
                metadata: ["request.id": "\(exchange.id)", "error": "\(error)"])
            return .error(S3Error(.internalError), to: exchange)
        }
    }

    private func reply(toStoreError error: ObjectStoreError, _ exchange: Exchange) -> Reply {
        if let logEntry = error.logEntry {
            logger.log(
                level: logEntry.isDamage ? .error : .info, "S3 operation failed",
                metadata: ["request.id": "\(exchange.id)", "reason": "\(logEntry.text)"])
        }
        recordRefusal(error, of: exchange)
        var reply: Reply = .error(S3Error(storeError: error), to: exchange)
        if case .notModified(let info) = error {
            // The query was parsed before the operation ran.
            let query: S3Query? = try? S3Query(exchange.head.query)
            ObjectFields.addNotModified(info, query: query, to: &reply.fields)
        }
        error.describeMarker(in: &reply.fields)
        if case .invalidRange(let size) = error {
            reply.fields.append(HTTPField(name: .contentRange, value: "bytes */\(size)"))
        }
        return reply
    }

    private func recordRefusal(_ error: ObjectStoreError, of exchange: Exchange) {
        let head: S3RequestHead = exchange.head
        func bucket() -> String? {
            try? S3Target(path: head.path, host: head.headers["host"], domain: configuration.domain)
                .bucket
        }
        if case .accountQuotaExceeded = error {
            return recordExceeded(.storage, of: "the owner of bucket \(bucket() ?? "")", exchange)
        }
        guard let (cause, reason) = RefusalCause.of(error, bucket: bucket()) else { return }
        refusals?.record(cause, reason: reason)
    }
}

extension Reply {
    /// The response with S3's error document.
    static func error(_ error: S3Error, to exchange: Exchange) -> Reply {
        var reply: Reply
        if error.status == 304 {
            reply = Reply(304)
        } else {
            reply = .xml(error.status, error.document(for: exchange.head, requestID: exchange.id))
            if exchange.head.method == "HEAD" { reply.body = .omitted(length: 0) }
        }
        if let region = error.details.first(where: { $0.name == "Region" })?.value {
            // The response to a HEAD has no document, so SDKs find the right region here.
            reply.fields.append(HTTPField(name: .bucketRegion, value: region))
        }
        reply.code = error.code.rawValue
        return reply
    }
}
