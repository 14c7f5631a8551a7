import S3

/// A `config.json` of releases before December 2019, under the names of later releases. Pure.
struct EarlySettings {
    /// The subsystem at each path of the document. Those with a final dot hold targets by name.
    private static let subsystems: [String: String] = [
        "storageclass": "storage_class", "compress": "compression", "openid": "identity_openid",
        "ldapserverconfig": "identity_ldap", "policy.opa": "policy_opa", "kms.vault": "kms_vault",
        "cache": "cache", "logger.http.": "logger_webhook", "logger.audit.": "audit_webhook",
    ]
    /// The root credentials come from the environment, and the console is the only logger.
    private static let skipped: Set<String> = ["version", "credential", "logger.console"]
    private static let keys: [String: String] = [
        "enabled": "enable", "secure": "tls", "tls_enable": "tls", "sasl_enable": "sasl",
        "streaming_enable": "streaming",
    ]

    private(set) var values: [String: [String: [String: String]]] = [:]

    init(_ bytes: [UInt8]) throws {
        guard let root = try? JSONValue(parsing: bytes, depthMax: 16),
            case .object(let members) = root.content,
            case .string? = members.first(where: { $0.name == "version" })?.value.content
        else { throw VolumeFault.invalid("JSON") }
        for member in members { visit(member.value, at: member.name) }
    }

    private mutating func visit(_ value: JSONValue, at path: String) {
        if Self.skipped.contains(path) { return }
        if let subsystem = Self.subsystems[path] { return add(value, to: subsystem, "_", key: "") }
        guard case .object(let members) = value.content else {
            return path == "region"
                ? add(value, to: "site", "_", key: path) : add(value, to: "", "_", key: path)
        }
        let type = path.trimmingPrefix("notify.").replacing("postgresql", with: "postgres")
        let subsystem =
            Self.subsystems[path + "."] ?? (path.hasPrefix("notify.") ? "notify_\(type)" : nil)
        for member in members {
            if let subsystem {
                add(member.value, to: subsystem, member.name, key: "")
            } else {
                visit(member.value, at: "\(path).\(member.name)")
            }
        }
    }

    /// Flattens `tls: {skipVerify: true}` to `tls_skip_verify=on`.
    private mutating func add(
        _ value: JSONValue, to subsystem: String, _ target: String, key: String
    ) {
        guard case .object(let members) = value.content else {
            values[subsystem, default: [:]][target, default: [:]][Self.keys[key] ?? key] =
                Self.text(value)
            return
        }
        for member in members {
            let name = member.name.map {
                $0.isUppercase ? "_" + $0.lowercased() : $0 == "-" ? "_" : String($0)
            }
            add(
                member.value, to: subsystem, target,
                key: (key.isEmpty ? "" : key + "_") + name.joined())
        }
    }

    private static func text(_ value: JSONValue) -> String {
        switch value.content {
        case .string(let text), .number(let text): text
        case .bool(let isOn): isOn ? "on" : "off"
        case .array(let elements): elements.map(text).joined(separator: ",")
        case .null, .object: ""
        }
    }
}
