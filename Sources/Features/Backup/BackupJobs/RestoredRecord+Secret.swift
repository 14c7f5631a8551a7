import Delivery
import Foundation
import Messages

extension ProtoRestoredRecord {
    /// Replaces the field that a catalogue encrypts under its cluster secret, unless it is empty.
    ///
    /// - Parameter replace: Also gets the context that the encryption is bound to.
    package mutating func replaceSecret(_ replace: (Data, String) throws -> Data) rethrows {
        switch kind {
        case .accessKey(let old) where !old.key.encryptedSecret.isEmpty:
            accessKey.key.encryptedSecret = try replace(old.key.encryptedSecret, old.key.id)
        case .entity(let old) where !old.provider.console.encryptedClientSecret.isEmpty:
            entity.provider.console.encryptedClientSecret = try replace(
                old.provider.console.encryptedClientSecret, old.id)
        case .target(let old) where !old.encryptedSecrets.isEmpty:
            target.encryptedSecrets = try replace(old.encryptedSecrets, old.secretsContext)
        default: break
        }
    }
}
