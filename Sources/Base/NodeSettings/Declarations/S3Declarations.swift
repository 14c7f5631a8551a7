import Core

/// What a gateway serves.
package struct S3Declarations: Sendable {
    package let region = TypedSetting<String?>(
        "S3_REGION", .simpleName,
        "Region that clients must sign for. Default: any region is accepted, and buckets report "
            + "us-east-1.")
    package let domain = TypedSetting<String?>(
        "S3_DOMAIN", .domain(example: "s3.example.com"),
        "Domain of virtual-hosted-style requests (bucket.DOMAIN). Default: none.")
    package let websiteDomain = TypedSetting<String?>(
        "WEBSITE_DOMAIN", .domain(example: "web.example.com"),
        "Domain of static websites (bucket.DOMAIN); it must differ from S3_DOMAIN. Default: none, "
            + "and no website is served.")
    package let defaultBuckets = Setting(
        "DEFAULT_BUCKETS", traits: [.list],
        "Buckets that a gateway creates before it is ready, such as uploads,assets:public. Anyone "
            + "can download from a public one. Default: none.")
    package let provisionFile = Setting(
        "PROVISION_FILE",
        "YAML file of buckets, users and keys that a gateway applies before it is ready. Default: "
            + "none.")
    package let gatewayMemory = TypedSetting<Int>(
        "GATEWAY_MEMORY", .size(min: 96 << 20), default: "192MiB",
        "A gateway's memory budget for requests, at least 96MiB. Unless it is set, a node lowers "
            + "it to fit its memory limit. A large upload or download takes 3 MiB; with erasure "
            + "coding 3+2, an upload takes 5.5 MiB and a download up to 10 MiB. Requests over the "
            + "budget wait briefly, then get SlowDown.")
}
