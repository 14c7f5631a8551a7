import Backup
import Core
import Foundation
import Messages
import ObjectStore
import Synchronization

/// A complete backup and the keys that decrypt it.
package struct RestoreSource: Sendable {
    package let reader: BackupReader
    /// The key-encryption keys of the backup's cluster. They never leave this process.
    let ring: KeyRing
    let workDirectory: String
    let output: any RestoreProgress.Type

    package init(
        reader: BackupReader, ring: KeyRing, workDirectory: String, output: any RestoreProgress.Type
    ) {
        self.reader = reader
        self.ring = ring
        self.workDirectory = workDirectory
        self.output = output
    }

    package var id: String { "\(reader.manifest.id)" }

    /// Decrypts a range's snapshot into a private file, which has no name once it is open.
    func snapshot<Export>(of range: RangeID, open: (String) throws -> Export) async throws -> Export
    {
        guard let file = reader.manifest.files.first(where: { $0.range == range.rawValue }) else {
            throw RestoreError("backup \(id) has no snapshot of \(range); use another backup")
        }
        let directory = workDirectory + "/dstnode-restore-" + Hex.encode(Randomness.system.bytes(8))
        guard mkdir(directory, 0o700) == 0 else {
            throw RestoreError(
                "cannot create \(directory): \(String(cString: strerror(errno))); choose another "
                    + "--work-dir")
        }
        defer {
            do { try FileManager.default.removeItem(atPath: directory) } catch {
                output.note("warning: cannot remove \(directory): \(error)")
            }
        }
        if let free = DataDirectory.freeBytes(at: directory), free < file.bytes {
            throw RestoreError(
                "\(workDirectory) has \(ByteSize.format(free)) free, and the snapshot of \(range) "
                    + "needs \(ByteSize.format(file.bytes)); choose another --work-dir")
        }
        let progress = Mutex((line: output.init(), timeLeft: TimeLeft()))
        try await reader.extract(file, to: directory + "/snapshot") { done, total in
            progress.withLock {
                let left: String = $0.timeLeft.text(for: total - done)
                $0.line.show(
                    "reading \(range): \(ByteSize.format(done)) of \(ByteSize.format(total))\(left)"
                )
            }
        }
        return try open(directory + "/snapshot")
    }

    func decrypt(_ wrapped: ProtoWrappedKey) -> ProtoWrappedKey? {
        guard let secret = try? ring.unwrap(wrapped) else { return nil }
        var key = wrapped
        (key.kek, key.nonce, key.ciphertext) = (0, Data(), Data(secret))
        return key
    }
}
