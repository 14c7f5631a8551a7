import AdminAPI
import Foundation
import HTTPServer
import Messages
import S3

/// `mc quota`. It leaves a bucket's limit of objects, which MinIO does not have, as it is.
struct MinIOQuotas: AdminHandlers {
    private struct Request: Decodable {
        /// The older name of `size`.
        var quota: Int64?
        var size, rate, requests: Int64?
        var quotatype: String?
    }

    let buckets: AdminBuckets

    func register(in router: inout AdminRouter) {
        router.minIO("GET /get-bucket-quota", .listBuckets, resource: "bucket") { call in
            try .json(object: Self.document(await buckets.report(of: call.bucketName).quota))
        }
        router.minIO("PUT /set-bucket-quota", .setBucketQuota, resource: "bucket") { call in
            var quota = ProtoQuota()
            if let bytes = try Self.bytes(in: call.bytes) { quota.bytes = bytes }
            if let objects = try await buckets.report(of: call.bucketName).quota.objects {
                quota.objects = objects
            }
            _ = try await buckets.setQuota(quota, of: call.bucketName)
            return Reply(200)
        }
    }

    static func document(_ quota: BucketQuota) -> JSONObject {
        let bytes: UInt64 = quota.bytes ?? 0
        var document: JSONObject = ["quota": bytes, "size": bytes, "rate": 0, "requests": 0]
        if quota.bytes != nil { document["quotatype"] = "hard" }
        return document
    }

    /// - Returns: `nil` for no limit.
    static func bytes(in body: [UInt8]) throws(S3Error) -> UInt64? {
        guard let request = try? JSONDecoder().decode(Request.self, from: Data(body)),
            let least = [request.size, request.quota].compactMap({ $0 }).min(), least >= 0
        else {
            throw S3Error(.invalidRequest, "The body must be JSON with a size of 0 or more bytes.")
        }
        guard request.rate ?? 0 == 0, request.requests ?? 0 == 0,
            ["", "hard"].contains(request.quotatype ?? "")
        else {
            throw MinIOUnsupported.error(
                "A quota other than a hard limit of bytes",
                "`dstnode account limit` limits an account's requests and bandwidth.")
        }
        return [request.size, request.quota].compactMap { $0 }.first { $0 > 0 }.map(UInt64.init)
    }
}

extension MinIOCall {
    /// `mc` passes on the slash of `ALIAS/BUCKET/`.
    var bucketName: String { name.hasSuffix("/") ? String(name.dropLast()) : name }
}
