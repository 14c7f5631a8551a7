import Foundation
import S3
import S3Lifecycle

/// The imported lifecycle rules of a bucket whose migration is interrupted. Pure.
package struct DisabledLifecycle {
    /// `nil` if it has become too large.
    package let document: [UInt8]?
    /// By which ``SettingsSync`` enables the rules again in a later migration.
    package let applied: Data

    /// - Returns: `nil` for a configuration that a client has put.
    package init?(_ stored: [UInt8], applied: Data) throws {
        var digests = SettingsDigests(stored: applied)
        // Without a record, the rules may be the source's.
        guard applied.isEmpty || SettingsDigests.digest(stored) == digests[.lifecycle] else {
            return nil
        }
        var rules = try LifecycleConfiguration(document: stored).rules
        for index in rules.indices { rules[index].isEnabled = false }
        let disabled = LifecycleConfiguration(rules: rules).document
        document = disabled.count <= LifecycleConfiguration.bytesMax ? disabled : nil
        digests[.lifecycle] = SettingsDigests.digest(document)
        self.applied = applied.isEmpty ? applied : digests.stored
    }
}
