import Messages

/// What a type of target accepts, for validation and for help text.
package struct EventSinkSchema: Sendable {
    package struct Field: Sendable {
        package let name: String
        package let summary: String
        package let isRequired: Bool

        init(_ name: String, _ summary: String, isRequired: Bool = false) {
            self.name = name
            self.summary = summary
            self.isRequired = isRequired
        }
    }

    /// The form of the URL.
    package let url: String
    package let options: [Field]
    package let secrets: [Field]

    private init(url: String, options: [Field], secrets: [Field]) {
        self.url = url
        self.options = options + [Field("timeout", "for an acknowledgement (default: 10s)")]
        self.secrets =
            secrets + [
                Field("client-certificate", "PEM certificate chain for mutual TLS"),
                Field("client-key", "its PEM private key"),
            ]
    }

    /// - Returns: `nil` for a type that takes no events.
    package static func of(_ type: ProtoTargetType) -> EventSinkSchema? {
        switch type {
        case .webhook: webhook
        case .nats: nats
        case .redis: redis
        case .kafka: kafka
        case .s3, .unknown, .UNRECOGNIZED: nil
        }
    }

    static let webhook = EventSinkSchema(
        url: "http[s]://HOST[:PORT][/PATH]",
        options: [Field("concurrency", "requests in flight (default: 16)")],
        secrets: [
            Field(WebhookSignature.secretName, "signs each request", isRequired: true),
            Field("token", "a bearer token, or a whole Authorization value"),
        ])

    static let nats = EventSinkSchema(
        url: "nats://HOST[:PORT][,HOST...] or tls://HOST[:PORT][,HOST...]",
        options: [
            Field("subject", "a subject of a JetStream stream", isRequired: true),
            Field("jetstream", "on (default), or off to publish without a stream"),
            Field("user", "user name"),
        ],
        secrets: [
            Field("password", "the user's password"), Field("token", "authentication token"),
            Field("credentials", "a .creds file or an NKey seed"),
        ])

    static let redis = EventSinkSchema(
        url: "redis[s]://HOST[:PORT][/DATABASE]",
        options: [
            Field("stream", "the stream's key"),
            Field("list", "instead, the key of a list in MinIO's format `access`"),
            Field("hash", "instead, the key of a hash in MinIO's format `namespace`"),
            Field("max-length", "trim the stream to about this many entries"),
            Field("user", "ACL user name"),
        ],
        secrets: [Field("password", "the password for AUTH")])

    static let kafka = EventSinkSchema(
        url: "kafka[s]://HOST[:PORT][,HOST...]",
        options: [
            Field("topic", "the topic's name", isRequired: true),
            Field("user", "SASL user name"),
            Field("sasl-mechanism", "plain (default), scram-sha-256 or scram-sha-512"),
            Field("compression", "none (default), gzip, snappy, lz4 or zstd"),
            Field("client-id", "for the brokers' logs and quotas (default: dstorage)"),
        ],
        secrets: [Field("password", "SASL password")])
}
