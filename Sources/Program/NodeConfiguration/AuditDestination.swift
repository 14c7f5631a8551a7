import Core
import HTTPTransport
import NodeSettings

/// `AUDIT_LOG`.
package enum AuditDestination: Sendable, Equatable {
    case off
    case standardOutput
    case file(path: String)
    /// The URL's query may hold a credential.
    case endpoint(url: Redacted<String>)

    init(_ reader: inout SettingReader, _ role: NodeRole?) {
        let destination = Self.readDestination(&reader)
        self = destination ?? .off
        reader.read([
            .log.auditReads, .log.auditOverflow, .log.auditBuffer, .log.auditRotateSize,
            .log.auditRotateKeep, .log.auditToken,
        ])
        if role == .gateway, let destination { Self.warnOfUnused(&reader, destination) }
    }

    private static func readDestination(_ reader: inout SettingReader) -> Self? {
        guard let text = reader.text(.log.auditLog) else { return nil }
        switch text.lowercased() {
        case "off": return .off
        case "stdout", "/dev/stdout": return .standardOutput
        default: break
        }
        if text.hasPrefix("/") {
            if !text.hasSuffix("/"), !text.utf8.contains(0) { return .file(path: text) }
            reader.refuse(
                .log.auditLog, "'\(text)' is not the path of a file",
                "use a path such as /var/log/dstorage/audit.log")
        } else if let (endpoint, rest) = HTTPEndpoint.split(text) {
            if rest.contains("?"), let origin = reader.values[.log.auditLog]?.origin {
                let shown = "\(endpoint)\(rest.prefix { $0 != "?" })?<redacted>"
                reader.derive(.log.auditLog, shown, from: origin)
            }
            return .endpoint(url: Redacted("\(endpoint)\(rest)"))
        } else if text.contains("://") {
            // Not quoted: it may hold a password.
            reader.refuse(
                .log.auditLog, "is not a valid HTTP URL",
                "use http://host:port/path or https://host/path; put credentials in AUDIT_TOKEN")
        } else {
            reader.refuse(
                .log.auditLog, "'\(text.prefix { $0 != "?" })' is not an audit destination",
                "use stdout, off, an absolute path, or an http:// or https:// URL")
        }
        return nil
    }

    private static func warnOfUnused(_ reader: inout SettingReader, _ destination: Self) {
        let rotation: [Setting] = [.log.auditRotateSize, .log.auditRotateKeep]
        let unused: [Setting] =
            switch destination {
            case .off:
                [.log.auditReads, .log.auditOverflow, .log.auditBuffer, .log.auditToken] + rotation
            case .standardOutput: [.log.auditToken] + rotation
            case .file: [.log.auditToken]
            case .endpoint: rotation
            }
        for setting in unused {
            guard let value = reader.values[setting], value.origin != .standard else { continue }
            reader.warn(
                setting, "has no effect with this AUDIT_LOG", "remove it, or change AUDIT_LOG")
        }
    }
}
