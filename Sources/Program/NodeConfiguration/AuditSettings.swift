import Core
import HTTPTransport

/// The `AUDIT_…` settings.
package struct AuditSettings: Sendable, Equatable {
    package enum Destination: Sendable, Equatable {
        case off
        case standardOutput
        case file(path: String)
        /// The URL's query may hold a credential.
        case endpoint(url: Redacted<String>)
    }

    package enum Overflow: String, CaseIterable, Sendable { case drop, block }

    package var destination: Destination
    package var includesReads: Bool
    package var overflow: Overflow
    package var bufferBytes: Int
    package var rotateBytes: Int
    package var rotateKeep: Int
    package var token: Redacted<String>?

    private static let bufferBytesMin = 64 << 10
    private static let rotateBytesMin = 1 << 10

    init(_ reader: inout SettingReader, _ role: NodeRole?) {
        let destination = Self.readDestination(&reader)
        self.destination = destination ?? .off
        includesReads = reader.flag(.auditReads) ?? false
        overflow = reader.choice(.auditOverflow, of: Overflow.self) ?? .drop
        bufferBytes = reader.size(.auditBuffer, min: Self.bufferBytesMin) ?? Self.bufferBytesMin
        rotateBytes = reader.size(.auditRotateSize, min: Self.rotateBytesMin) ?? Self.rotateBytesMin
        rotateKeep = reader.whole(.auditRotateKeep, in: 1...1000) ?? 1
        token = reader.text(.auditToken).map { Redacted($0) }
        if token?.value.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) == false {
            reader.refuse(
                .auditToken, "is not a valid bearer token",
                "use printable ASCII characters without spaces")
        }
        if role == .gateway, let destination { Self.warnOfUnused(&reader, destination) }
    }

    private static func readDestination(_ reader: inout SettingReader) -> Destination? {
        guard let text = reader.text(.auditLog) else { return nil }
        switch text.lowercased() {
        case "off": return .off
        case "stdout", "/dev/stdout": return .standardOutput
        default: break
        }
        if text.hasPrefix("/") {
            if !text.hasSuffix("/"), !text.utf8.contains(0) { return .file(path: text) }
            reader.refuse(
                .auditLog, "'\(text)' is not the path of a file",
                "use a path such as /var/log/dstorage/audit.log")
        } else if let (endpoint, rest) = CloudEndpoint.split(text) {
            if rest.contains("?"), let origin = reader.values[.auditLog]?.origin {
                let shown = "\(endpoint)\(rest.prefix { $0 != "?" })?<redacted>"
                reader.derive(.auditLog, shown, from: origin)
            }
            return .endpoint(url: Redacted("\(endpoint)\(rest)"))
        } else if text.contains("://") {
            // Not quoted: it may hold a password.
            reader.refuse(
                .auditLog, "is not a valid HTTP URL",
                "use http://host:port/path or https://host/path; put credentials in AUDIT_TOKEN")
        } else {
            reader.refuse(
                .auditLog, "'\(text.prefix { $0 != "?" })' is not an audit destination",
                "use stdout, off, an absolute path, or an http:// or https:// URL")
        }
        return nil
    }

    private static func warnOfUnused(_ reader: inout SettingReader, _ destination: Destination) {
        let rotation: [Setting] = [.auditRotateSize, .auditRotateKeep]
        let unused: [Setting] =
            switch destination {
            case .off: [.auditReads, .auditOverflow, .auditBuffer, .auditToken] + rotation
            case .standardOutput: [.auditToken] + rotation
            case .file: [.auditToken]
            case .endpoint: rotation
            }
        for setting in unused {
            guard let value = reader.values[setting], value.origin != .standard else { continue }
            reader.warn(
                setting, "has no effect with this AUDIT_LOG", "remove it, or change AUDIT_LOG")
        }
    }
}
