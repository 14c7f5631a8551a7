import AdminAPI
import Core
import Foundation
import NodeSettings

/// Translates `MINIO_NOTIFY_TYPE_KEY[_ID]` into event targets named `minio-TYPE[-ID]`.
struct MinIOTargets {
    /// Why a target cannot work here.
    private struct Unusable: Error { let text: String }

    /// The variables of one target.
    private struct Variables {
        let environment: [String: String]
        let stem: String
        let suffix: String

        func name(_ key: String) -> String { stem + key + suffix }

        subscript(key: String) -> String? {
            environment[name(key)].flatMap { $0.isEmpty ? nil : $0 }
        }

        func isOn(_ key: String) -> Bool { MinIOVariables.isOn(self[key]) }

        func required(_ key: String) throws(Unusable) -> String {
            guard let value = self[key] else { throw Unusable(text: "\(name(key)) is not set") }
            return value
        }

        /// The content of the file that a variable names.
        func file(_ key: String) throws(Unusable) -> String? {
            guard let path = self[key] else { return nil }
            do { return try TextFile.read(path, bytesMax: MinIOTargets.fileBytesMax) } catch {
                throw Unusable(text: "\(name(key)): \(path) \(error.text)")
            }
        }
    }

    private static let fileBytesMax = 1 << 20
    /// Those that are read, or that tune only MinIO's own queue and client.
    private static let keys: [TargetType: String] = [
        .webhook: "ENDPOINT AUTH_TOKEN CLIENT_CERT CLIENT_KEY",
        .redis: "ADDRESS KEY FORMAT USER PASSWORD",
        .nats: "ADDRESS SUBJECT USERNAME PASSWORD TOKEN USER_CREDENTIALS TLS TLS_SKIP_VERIFY "
            + "CERT_AUTHORITY CLIENT_CERT CLIENT_KEY JETSTREAM STREAMING PING_INTERVAL",
        .kafka: "BROKERS TOPIC TLS TLS_SKIP_VERIFY TLS_CLIENT_AUTH CLIENT_TLS_CERT CLIENT_TLS_KEY "
            + "SASL SASL_USERNAME SASL_PASSWORD SASL_MECHANISM VERSION BATCH_SIZE "
            + "BATCH_COMMIT_TIMEOUT PRODUCER_COMPRESSION_CODEC PRODUCER_COMPRESSION_LEVEL",
    ]

    /// By name; `nil` for a target that is switched off.
    private(set) var changes: [String: TargetChange?] = [:]
    /// The variables that belong to one of them.
    private(set) var read: Set<String> = []
    private(set) var warnings: [(variable: String, text: String, advice: String)] = []

    /// - Parameter authorities: MinIO's directory `CAs`, which it trusts for every target.
    init(_ environment: [String: String], authorities: String?) {
        for (type, keys) in Self.keys.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            let stem = "MINIO_NOTIFY_\(type.rawValue.uppercased())_"
            for name in environment.keys.sorted() where name.hasPrefix(stem + "ENABLE") {
                let suffix = String(name.dropFirst(stem.count + "ENABLE".count))
                guard suffix.isEmpty || suffix.first == "_" else { continue }
                let variables = Variables(environment: environment, stem: stem, suffix: suffix)
                for key in (keys + " ENABLE QUEUE_DIR QUEUE_LIMIT COMMENT").split(separator: " ") {
                    read.insert(variables.name(String(key)))
                }
                add(type, variables, authorities)
            }
        }
    }

    private mutating func add(_ type: TargetType, _ variables: Variables, _ authorities: String?) {
        let id = variables.suffix.dropFirst()
        let name = "minio-\(type.rawValue)" + (id.isEmpty || id == "_" ? "" : "-\(id)")
        do throws(Unusable) {
            guard variables.isOn("ENABLE") else {
                changes[name] = .some(nil)
                if MinIOVariables.isOff(variables["ENABLE"] ?? "off") { return }
                throw Unusable(text: "it is neither on nor off")
            }
            var change =
                switch type {
                case .webhook: try Self.webhook(variables)
                case .redis: try Self.redis(variables)
                case .nats: try Self.nats(variables)
                default: try Self.kafka(variables)
                }
            change.type = type
            let usesTLS = variables.isOn("TLS") || change.url?.hasPrefix("https:") == true
            if change.caCertificates == nil {
                change.caCertificates = usesTLS ? Self.certificates(in: authorities) : ""
            }
            changes[name] = change
        } catch {
            warnings.append(
                (
                    variables.name("ENABLE"), "creates no target: \(error.text)",
                    "correct that, or add the target with `dstnode target add`"
                ))
        }
        guard variables.isOn("TLS_SKIP_VERIFY") else { return }
        warnings.append(
            (
                variables.name("TLS_SKIP_VERIFY"), "is ignored: certificates are always verified",
                "put the server's CA into certs/CAs"
            ))
    }

    private static func certificates(in directory: String?) -> String {
        guard let directory else { return "" }
        // As in MinIO, the directory is optional, and entries that are no certificates are skipped.
        return ((try? DataDirectory.files(in: directory)) ?? []).sorted()
            .compactMap { try? TextFile.read("\(directory)/\($0)", bytesMax: fileBytesMax) }
            .filter { $0.contains("BEGIN CERTIFICATE") }.joined(separator: "\n")
    }

    private static func change(
        _ url: String, options: [String: String?] = [:], secrets: [String: String?]
    ) -> TargetChange {
        var change = TargetChange()
        change.url = url
        change.options = options.compactMapValues { $0 }
        change.secrets = secrets.compactMapValues { $0 }
        return change
    }

    private static func webhook(_ variables: Variables) throws(Unusable) -> TargetChange {
        var (url, token) = (try variables.required("ENDPOINT"), variables["AUTH_TOKEN"])
        // Go's client sends the credentials of a URL by Basic authentication.
        if var parts = URLComponents(string: url), let user = parts.user {
            let login = Data("\(user):\(parts.password ?? "")".utf8)
            token = token ?? "Basic \(login.base64EncodedString())"
            (parts.user, parts.password) = (nil, nil)
            url = parts.string ?? ""
        }
        return change(
            url,
            secrets: [
                "token": token, "client-certificate": try variables.file("CLIENT_CERT"),
                "client-key": try variables.file("CLIENT_KEY"),
            ])
    }

    private static func redis(_ variables: Variables) throws(Unusable) -> TargetChange {
        let format = variables["FORMAT"]?.lowercased() ?? "namespace"
        guard let option = ["namespace": "hash", "access": "list"][format] else {
            throw Unusable(text: "\(variables.name("FORMAT")) is neither namespace nor access")
        }
        let password = variables["PASSWORD"]
        return change(
            "redis://" + (try variables.required("ADDRESS")),
            options: [
                option: try variables.required("KEY"),
                "user": password == nil ? nil : variables["USER"],
            ], secrets: ["password": password])
    }

    private static func nats(_ variables: Variables) throws(Unusable) -> TargetChange {
        guard !variables.isOn("STREAMING") else {
            throw Unusable(text: "NATS Streaming is not supported")
        }
        let (authority, chain) = (
            try variables.file("CERT_AUTHORITY"), try variables.file("CLIENT_CERT")
        )
        let usesTLS = variables.isOn("TLS") || authority != nil || chain != nil
        let hasLogin = variables["USERNAME"] != nil && variables["PASSWORD"] != nil
        var target = change(
            (usesTLS ? "tls://" : "nats://") + (try variables.required("ADDRESS")),
            options: [
                "subject": try variables.required("SUBJECT"),
                "jetstream": variables.isOn("JETSTREAM") ? "on" : "off",
                "user": hasLogin ? variables["USERNAME"] : nil,
            ],
            secrets: [
                "password": hasLogin ? variables["PASSWORD"] : nil,
                "token": hasLogin ? nil : variables["TOKEN"],
                "credentials": try variables.file("USER_CREDENTIALS"),
                "client-certificate": chain, "client-key": try variables.file("CLIENT_KEY"),
            ])
        target.caCertificates = authority
        return target
    }

    private static func kafka(_ variables: Variables) throws(Unusable) -> TargetChange {
        let (usesTLS, usesSASL) = (variables.isOn("TLS"), variables.isOn("SASL"))
        let brokers = try variables.required("BROKERS").listItems.joined(separator: ",")
        let mechanism = ["sha256": "scram-sha-256", "sha512": "scram-sha-512"][
            variables["SASL_MECHANISM"] ?? "", default: "plain"]
        return change(
            (usesTLS ? "kafkas://" : "kafka://") + brokers,
            options: [
                "topic": try variables.required("TOPIC"),
                "compression": variables["PRODUCER_COMPRESSION_CODEC"],
                "user": usesSASL ? variables["SASL_USERNAME"] : nil,
                "sasl-mechanism": usesSASL ? mechanism : nil,
            ],
            secrets: [
                "password": usesSASL ? variables["SASL_PASSWORD"] : nil,
                "client-certificate": usesTLS ? try variables.file("CLIENT_TLS_CERT") : nil,
                "client-key": usesTLS ? try variables.file("CLIENT_TLS_KEY") : nil,
            ])
    }
}
