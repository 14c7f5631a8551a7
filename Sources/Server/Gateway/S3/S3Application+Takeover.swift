import MigrationJobs
import S3

extension S3Application {
    /// Our own admin API stays open, for a take-over that needs an operator.
    func checkTakeover(_ takeover: TakeoverGate, _ head: S3RequestHead) throws(S3Error) {
        if isOwnHost(head), head.path.hasPrefix("/-/") { return }
        let target = try? S3Target(
            path: head.path, host: head.headers["host"], domain: configuration.domain)
        let copied = head.headers["x-amz-copy-source"]?.split(separator: "/").first.map(String.init)
        for bucket in [websiteBucket(of: head) ?? target?.bucket, copied] {
            if let refusal = takeover.refusal(bucket: bucket) { throw refusal }
        }
    }
}
