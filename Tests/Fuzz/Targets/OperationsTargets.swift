import AdminAPI
import Core
import S3

@testable import AdminServer
@testable import Gateway
@testable import RequestTrace

let operationsTargets = [
    FuzzTarget(
        name: "minio-operations", runCount: 5_000, seeds: { operationSeeds.map { Array($0.utf8) } },
        run: feedOperations)
]

private let operationSeeds = [
    "s3=true&err=true&threshold=1m0.5s250%C2%B5s&prefix=a%3Ftoken%3Db&X-Amz-Credential=c",
    #"{"quota":1024,"size":0,"rate":0,"requests":0,"quotatype":"hard"}"#,
    #"{"endpoint":"a:443","secure":true,"targetbucket":"copy","bandwidthlimit":2048,"#
        + #""credentials":{"accessKey":"a","secretKey":"b"},"path":"auto","type":"replication"}"#,
    "Bearer eyJhbGciOiJIUzUxMiJ9.eyJpc3MiOiJwcm9tZXRoZXVzIiwic3ViIjoiYSJ9.AAAA",
    "/minio/admin/v3/heal/bucket%1B",
]

private func feedOperations(_ input: [UInt8]) {
    let text = String(decoding: input, as: UTF8.self)
    _ = try? TraceFilter(minIO: S3Query(text))
    check((try? MinIOQuotas.bytes(in: input)) != 0, "a size of 0 is no limit")
    if let change = try? RemoteTargetRequest(input).change(S3Query("")) {
        check(BucketName.isValid(change.options?["buckets"] ?? ""), "one remote bucket")
    }
    let token = ScrapeToken(authorization: text, now: WallTime(milliseconds: 1))
    check(token?.isSigned(with: "an unknown secret") != true, "no token without the secret")
    check(MinIOUnsupported.error(path: text).status == 501, "a status that is not retried")

    let secret = Hex.encode(Digest.of(input, .sha256))
    let signed = text + "&X-Amz-Signature=" + secret
    let headers = TraceRedaction.headers([("user-agent", signed), ("cookie", secret + text)])
    for shown in [TraceRedaction.query(signed), TraceRedaction.path(signed)] + headers.values {
        check(!shown.contains(secret), "a trace has no signature")
        check(!shown.unicodeScalars.contains(where: \.isInvisible), "a trace is printable")
    }
}
