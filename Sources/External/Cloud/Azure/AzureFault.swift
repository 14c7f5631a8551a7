import HTTPTransport

/// Errors of Azure: `{"error":{"code","message"}}` of the resource manager and the vault,
/// `{"error","error_description"}` of the identity endpoint.
enum AzureFault {
    private struct Document: Decodable {
        struct Fault: Decodable {
            let code: String?
            let message: String?
        }

        let error: Fault
    }

    private struct IdentityDocument: Decodable {
        let error: String
        let error_description: String?
    }

    private static func fault(_ reply: OutboundResponse) -> (code: String, message: String) {
        if let document = try? JSONReply.decode(Document.self, reply, from: "") {
            return (document.error.code ?? "", document.error.message ?? "")
        }
        if let document = try? JSONReply.decode(IdentityDocument.self, reply, from: "") {
            return (document.error, document.error_description ?? "")
        }
        return ("", "")
    }

    static func detail(_ reply: OutboundResponse) -> String {
        let (code, message) = fault(reply)
        return ErrorText.sanitized([code, message].filter { !$0.isEmpty }.joined(separator: ": "))
    }

    static func error(_ reply: OutboundResponse, service: String, permission: String) -> CloudError
    {
        let code = fault(reply).code
        let detail = detail(reply)
        switch reply.status {
        case 401: return .credentialsRefused(service, detail: detail)
        case 403: return .denied(permission: permission, detail: detail)
        case 404 where code == "SecretNotFound" || code.isEmpty:
            return .notFound(detail.isEmpty ? service : detail)
        case 404: return .notFound(detail)
        case 429: return .throttled(service, after: reply.retryAfter)
        case 500...:
            return .unavailable(
                service, status: reply.status, detail: detail, after: reply.retryAfter)
        default: return .refused(service, status: reply.status, detail: detail)
        }
    }

    /// An error of the metadata service, which needs no permission.
    static func metadata(_ reply: OutboundResponse, _ host: String) -> CloudError {
        switch reply.status {
        case 429: .throttled(host, after: reply.retryAfter)
        case 404, 410, 500...:
            .unavailable(
                host, status: reply.status, detail: detail(reply), after: reply.retryAfter)
        default: .refused(host, status: reply.status, detail: detail(reply))
        }
    }
}
