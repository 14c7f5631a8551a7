import Core
import Delivery

/// The properties for librdkafka. A definition cannot name any itself, because some of them load
/// plug-ins, run commands or read files.
struct KafkaConfiguration: Sendable {
    let settings: SinkSettings
    let topic: String
    private(set) var properties = [
        "acks": "all",
        "enable.idempotence": "true",
        // As the Java client.
        "partitioner": "murmur2_random",
        "linger.ms": "2",
        // A broker refuses a batch as a whole, so stay far below any usual max.message.bytes.
        "batch.size": "65536",
        "queue.buffering.max.kbytes": "32768",
        "reconnect.backoff.max.ms": "2000",
        "topic.metadata.refresh.interval.ms": "30000",
        "socket.keepalive.enable": "true",
        "socket.nagle.disable": "true",
    ]

    var timeoutMs: Int32 { Int32(settings.timeout / .milliseconds(1)) }

    init(_ settings: SinkSettings) throws(InvalidTarget) {
        self.settings = settings
        topic = settings.option("topic") ?? ""
        let url = try BrokerURL(settings, plain: "kafka", secure: "kafkas", port: 9092)
        guard url.path.isEmpty else { throw settings.invalidURL }
        guard topic.count <= 249, topic != ".", topic != "..",
            topic.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) })
        else {
            throw InvalidTarget(
                "the option topic must be up to 249 letters, digits, dots, hyphens or underscores")
        }
        properties["bootstrap.servers"] = url.servers.map(\.description).joined(separator: ",")
        properties["client.id"] = settings.option("client-id") ?? "dstorage"
        properties["message.timeout.ms"] = "\(timeoutMs)"
        // So that a missing topic is reported as such, and not as a timeout.
        properties["topic.metadata.propagation.max.ms"] = "\(timeoutMs / 2)"
        properties["compression.codec"] = try settings.choice(
            "compression", of: ["none", "gzip", "snappy", "lz4", "zstd"])
        if try settings.tls(isSecure: url.isSecure) != nil {
            properties["ssl.endpoint.identification.algorithm"] = "https"
            properties["ssl.ca.pem"] = settings.caCertificates
            properties["ssl.certificate.pem"] = settings.secret("client-certificate")
            properties["ssl.key.pem"] = settings.secret("client-key")
        }
        let mechanism = try settings.choice(
            "sasl-mechanism", of: ["plain", "scram-sha-256", "scram-sha-512"])
        let login = try settings.login()
        if let login {
            properties["sasl.mechanisms"] = (mechanism ?? "plain").uppercased()
            properties["sasl.username"] = login.user
            properties["sasl.password"] = login.password
        } else if mechanism != nil {
            throw InvalidTarget("sasl-mechanism needs the option user and the secret password")
        }
        properties["security.protocol"] =
            (login == nil ? "" : "sasl_") + (url.isSecure ? "ssl" : "plaintext")
    }
}
