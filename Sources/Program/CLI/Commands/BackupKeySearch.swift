import Backup
import ClusterView
import Messages
import NodeConfiguration
import NodeSettings
import Vault

/// Looks for a backup's key in key rings, which `ENCRYPTION_KEY` or Vault decrypts.
struct BackupKeySearch {
    private var access: KeyRingAccess
    private let vault: VaultClient?
    private var seen: [ProtoKeyRing] = []
    private var tried: Set<TransitCiphertext> = []
    /// The first one. It does not end the search: another ring may have a slot that works.
    private(set) var failure: VaultError?

    /// `nil` with neither `ENCRYPTION_KEY` nor a transit key.
    init?(values: [Redacted<[UInt8]>], vault: VaultSettings?) throws {
        access = KeyRingAccess(
            values: values.map(\.value), ringKey: vault?.ringKey, oldRingKey: vault?.oldRingKey)
        guard !access.isEmpty else { return nil }
        self.vault = try vault.map { try VaultClient($0) }
    }

    /// Those of the rings that the search has been able to decrypt, and the values themselves.
    var allKeys: [[UInt8]] { access.values + seen.flatMap { access.view(of: $0).keys } }

    mutating func key(_ id: String, in rings: [ProtoKeyRing?]) async -> [UInt8]? {
        func match(_ keys: [[UInt8]]) -> [UInt8]? { keys.first { BackupKey($0).id == id } }
        seen += rings.compactMap { $0 }
        if let key = match(access.values) { return key }
        for case let ring? in rings {
            if let key = match(access.view(of: ring).keys) { return key }
            guard let vault else { continue }
            for slot in access.undecrypted(in: ring) where tried.insert(slot).inserted {
                do {
                    let value = try await vault.decrypt(slot.text, under: slot.key)
                    access.add(value, of: slot, in: ring)
                } catch {
                    failure = failure ?? error
                }
                if let key = match(access.view(of: ring).keys) { return key }
            }
        }
        return nil
    }
}
