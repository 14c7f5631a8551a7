import ArgumentParser
import Backup
import ClusterView
import Core
import Foundation
import Messages
import NodeConfiguration

/// Finds the key of a backup. `ENCRYPTION_KEY` or Vault decrypts the backup's own key ring, or
/// after a rotation a later ring, which has all earlier keys.
struct BackupKeyOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "A later key ring, for a backup from before a key rotation: the file "
                + "key-ring of a storage node, or one from `dstnode encryption export`.",
            valueName: "file"))
    var keyRing: String?

    /// - Parameter fromGateway: The last resort; `nil` if no gateway could be asked.
    func authenticate(
        _ backup: StoredBackup, with search: BackupKeySearch,
        fromGateway: () async -> ProtoKeyRing? = { nil }
    ) async throws -> BackupReader {
        try await unlock(backup, with: search, fromGateway: fromGateway).reader
    }

    /// The same, with the key-encryption keys that the backup's objects may need.
    func unlock(
        _ backup: StoredBackup, with search: BackupKeySearch,
        fromGateway: () async -> ProtoKeyRing?
    ) async throws -> (reader: BackupReader, keys: [[UInt8]]) {
        var search = search
        let id = backup.manifest.keyID
        let own = Self.ring(of: backup.manifest)
        var found = await search.key(id, in: [try readFile(), own])
        if found == nil {
            found = await search.key(id, in: try await backup.manifestsAtLocation().map(Self.ring))
        }
        if found == nil { found = await search.key(id, in: [await fromGateway()]) }
        if let found { return (try backup.authenticate(with: [found]), search.allKeys) }
        let advice = "After a rotation or a move, pass a later key ring as --key-ring"
        if let failure = search.failure {
            let concernsKey = [.refused, .missingKey, .denied].contains(failure.kind)
            throw CommandFailure(
                "cannot decrypt the key ring: \(failure)" + (concernsKey ? ". \(advice)" : ""))
        }
        if let ring = own?.current, !ring.transitCiphertexts.isEmpty {
            throw CommandFailure(
                "wrong key: the backup needs \(ring.requirement.printable); give the KMS_VAULT_ "
                    + "settings that its gateways had. \(advice)")
        }
        let ids = own?.current.valueIDs ?? []
        throw BackupError.wrongKey(keyID: ids.isEmpty ? id : KeyID.names(ids.reversed()))
    }

    static func keyRing(from options: ClientOptions) async -> ProtoKeyRing? {
        guard options.namesGateway(SettingText.environment) else { return nil }
        do {
            return KeyRingFile.decode(try await EncryptionCommand.export(options))
        } catch {
            Terminal.printError("warning: no gateway sent the key ring: \(error)")
            return nil
        }
    }

    private static func ring(of manifest: BackupManifest) -> ProtoKeyRing? {
        manifest.keyRing.flatMap(KeyRingFile.decode)
    }

    private func readFile() throws -> ProtoKeyRing? {
        guard let keyRing else { return nil }
        guard let file = FileHandle(forReadingAtPath: keyRing),
            let bytes = try? file.read(upToCount: KeyRingLimits.fileBytesMax + 1)
        else { throw CommandFailure("--key-ring: \(keyRing.printable) is empty or cannot be read") }
        guard let ring = KeyRingFile.decode(bytes) else {
            throw CommandFailure(
                "--key-ring: \(keyRing.printable) is not a key ring, or is corrupt; try the copy "
                    + "of another storage node")
        }
        return ring
    }
}
