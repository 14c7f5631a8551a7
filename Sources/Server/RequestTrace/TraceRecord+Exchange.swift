import Access
import AdminAPI
import Audit
import HTTPServer
import HTTPTypes
import S3

/// How a request has ended.
package struct TraceOutcome {
    let operation: String
    let reply: Reply
    /// Also set for a connection that broke after a 200.
    let code: String
    let nanoseconds: Int64
    let firstByteNanoseconds: Int64

    package init(
        operation: String, reply: Reply, code: String, nanoseconds: Int64,
        firstByteNanoseconds: Int64
    ) {
        (self.operation, self.reply, self.code) = (operation, reply, code)
        (self.nanoseconds, self.firstByteNanoseconds) = (nanoseconds, firstByteNanoseconds)
    }

    var isError: Bool { reply.status >= 400 || reply.status < 300 && !code.isEmpty }
}

extension TraceRecord {
    init(_ exchange: Exchange, _ outcome: TraceOutcome, domain: String) {
        self.init()
        let (head, reply) = (exchange.head, outcome.reply)
        // It also names the operation of a request that was refused before its dispatch.
        let request = AuditedRequest(head, domain: domain)
        let name = outcome.operation == "Unknown" ? request.operation : outcome.operation
        isAdmin = name.hasPrefix("Admin") || name == "IAM" || name == "SignIn"
        operation = name.hasPrefix("Admin") ? "Admin" : TraceRedaction.text(name)
        (requestId, clientAddress) = (exchange.id, TraceRedaction.text(exchange.clientAddress))
        accessKey = exchange.grant?.identity.map { TraceRedaction.text($0.proof.accessKey) }
        (method, bucket) = (head.method, isAdmin ? nil : request.bucket.map(TraceRedaction.text))
        (path, query) = (TraceRedaction.path(head.path), TraceRedaction.query(head.query))
        // An identifier that names nothing may be a secret that was pasted into the wrong place.
        if outcome.isError, let resource = request.resource {
            path = path.replacing("/" + resource, with: "/" + TraceRedaction.mark)
        }
        requestHeaders = TraceRedaction.headers(head.headers.map { ($0.name, $0.value) })
        responseHeaders = TraceRedaction.headers(
            reply.fields.map { ($0.name.canonicalName, $0.value) }
                + (exchange.corsHeaders?.map { ($0.name, $0.value) } ?? []))
        responseHeaders["x-amz-request-id"] = exchange.id
        responseHeaders["content-length"] = reply.contentLength.map(String.init)
        status = reply.status
        error = outcome.isError && !outcome.code.isEmpty ? outcome.code : nil
        (receivedBytes, sentBytes) = (exchange.receivedBytes, exchange.sentBytes)
        (nanoseconds, firstByteNanoseconds) = (outcome.nanoseconds, outcome.firstByteNanoseconds)
    }

    /// An estimate of its memory, and of its JSON.
    var bytes: Int {
        [requestHeaders, responseHeaders].joined().reduce(
            512 + path.utf8.count + query.utf8.count + (bucket?.utf8.count ?? 0)
        ) { $0 + 32 + $1.key.utf8.count + $1.value.utf8.count }
    }
}
