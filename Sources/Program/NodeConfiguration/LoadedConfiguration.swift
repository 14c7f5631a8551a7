import Core
import NodeSettings

/// A node's configuration, with its warnings and the origin of each value.
package struct LoadedConfiguration: Sendable {
    package let configuration: NodeConfiguration
    package let warnings: [ConfigurationProblem]
    /// One per setting that has a value, in the order of ``Setting``.
    package let values: [EffectiveValue]

    /// Whether the node advertises its host name, because the machine had no address at the start.
    package var advertisesHostName: Bool {
        values.contains { $0.setting == .node.advertiseAddress && $0.origin == .hostName }
    }

    /// Whether the value comes from the command or variables of a MinIO service.
    package func isFromMinIO(_ setting: Setting) -> Bool {
        values.contains { $0.setting == setting && $0.origin.isMinIO }
    }

    /// A table for people: name, value, origin. Secrets are redacted.
    package var report: String {
        let rows = values.map {
            ($0.setting.name, $0.text?.printable ?? "<redacted>", "\($0.origin)".printable)
        }
        let nameWidth = rows.map { $0.0.count }.max() ?? 0
        let valueWidth = min(40, rows.map { $0.1.count }.max() ?? 0)
        return rows.map { name, value, origin in
            padded(name, nameWidth) + "  " + padded(value, valueWidth) + "  " + origin
        }.joined(separator: "\n")
    }

    private func padded(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.count))
    }
}

/// The effective value of one setting.
package struct EffectiveValue: Sendable, Equatable {
    package let setting: Setting
    /// `nil` for a secret.
    package let text: String?
    package let origin: Origin
}
