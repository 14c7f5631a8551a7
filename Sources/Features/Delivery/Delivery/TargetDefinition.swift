import Messages

/// A target with its secrets decrypted. It must not be logged.
package struct TargetDefinition: Sendable {
    package let record: ProtoTarget
    package let secrets: [String: String]

    package init(_ record: ProtoTarget, secrets: [String: String]) {
        self.record = record
        self.secrets = secrets
    }

    package func option(_ name: String) -> String? {
        record.options.first { $0.name == name }?.value
    }
}

/// Why a definition cannot be used, with the remedy.
package struct InvalidTarget: Error, Hashable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
