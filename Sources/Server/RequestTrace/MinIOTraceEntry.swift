import AdminAPI
import Core
import S3

/// An event as `mc admin trace` reads it. Durations are in nanoseconds. Pure.
package struct MinIOTraceEntry: Encodable {
    private enum Kind: Int, Encodable {
        case s3 = 4
        case admin = 8
        /// MinIO's `Bootstrap`, the only type whose message `mc` prints.
        case notice = 4_096
    }

    private struct Request: Encodable {
        let time, method, path, rawquery, client: String
        let headers: [String: [String]]
    }

    private struct Response: Encodable {
        let time: String
        let statuscode: Int
        let headers: [String: [String]]
    }

    private struct Statistics: Encodable {
        let inputbytes, outputbytes: Int
        let latency, timetofirstbyte: Int64
    }

    private struct HTTP: Encodable {
        let request: Request
        let response: Response
        let stats: Statistics
    }

    /// Where MinIO's name, which `--funcname` matches, is not that of the S3 API.
    private static let operationNames = [
        "CreateBucket": "PutBucket", "ListObjects": "ListObjectsV1",
        "DeleteObjects": "DeleteMultipleObjects", "CreateMultipartUpload": "NewMultipartUpload",
        "UploadPart": "PutObjectPart", "UploadPartCopy": "CopyObjectPart",
        "ListParts": "ListObjectParts", "PostObject": "PostPolicyBucket",
    ]

    private let type: Kind
    private let nodename, funcname, time: String
    private var path, msg, error: String?
    private var dur: Int64?
    private var bytes: Int?
    private var http: HTTP?

    package init(_ event: TraceEvent, now: WallTime) {
        guard let record = event.request else {
            (type, nodename) = (.notice, event.gap?.gateway ?? "")
            funcname = event.gap == nil ? "trace.End" : "trace.Gap"
            time = ISODate.formatPrecise(now)
            msg = event.gap?.message ?? event.error
            return
        }
        (type, nodename) = (record.isAdmin ? .admin : .s3, record.gateway)
        funcname =
            record.isAdmin
            ? "admin." + record.operation
            : "s3." + (Self.operationNames[record.operation] ?? record.operation)
        time = ISODate.formatPrecise(WallTime(milliseconds: record.startedMilliseconds))
        (path, error, dur) = (record.path, record.error, record.nanoseconds)
        bytes = record.receivedBytes &+ record.sentBytes
        var headers = record.requestHeaders
        if let key = record.accessKey, headers["authorization"] != nil {
            headers["authorization"] = "Credential=\(key), Signature=\(TraceRedaction.mark)"
        }
        let end = record.startedMilliseconds &+ record.nanoseconds / 1_000_000
        http = HTTP(
            request: Request(
                time: time, method: record.method, path: record.path, rawquery: record.query,
                client: record.clientAddress, headers: Self.capitalized(headers)),
            response: Response(
                time: ISODate.formatPrecise(WallTime(milliseconds: end)), statuscode: record.status,
                headers: Self.capitalized(record.responseHeaders)),
            stats: Statistics(
                inputbytes: record.receivedBytes, outputbytes: record.sentBytes,
                latency: record.nanoseconds, timetofirstbyte: record.firstByteNanoseconds))
    }

    private static func capitalized(_ headers: [String: String]) -> [String: [String]] {
        let pairs = headers.map { name, value in
            let words = name.split(separator: "-", omittingEmptySubsequences: false)
                .map { $0.prefix(1).uppercased() + $0.dropFirst() }
            return (words.joined(separator: "-"), [value])
        }
        return Dictionary(pairs, uniquingKeysWith: +)
    }
}
