import Core
import Synchronization

/// States that the store may have lost copies that it acknowledged, and that repair has not fetched
/// them from other nodes yet.
package struct StoreDamage: Equatable, Sendable {
    /// The first cause that was found.
    package let reason: String
    /// Increases with every finding, because a repair covers only the damage found before it began.
    package let serial: Int
    /// Whether the record is on disk and would survive a restart.
    package let isDurable: Bool
}

/// Persists ``StoreDamage`` in the file `repair-pending`. The file is written before the index
/// forgets the lost chunks, because that removes the only other evidence of the loss.
final class DamageRecord: Sendable {
    private let file: StateFile
    /// Held while the file changes. Readers of ``current`` do not wait for it.
    private let serial = Mutex(0)
    private let damage = Mutex<StoreDamage?>(nil)

    init(indexPath: String) {
        let directory = indexPath.lastIndex(of: "/").map { String(indexPath[..<$0]) } ?? "."
        file = StateFile(path: directory + "/repair-pending")
        guard file.exists else { return }
        let reason = file.read().map { String(decoding: $0, as: UTF8.self) } ?? "cause unknown"
        damage.withLock { $0 = StoreDamage(reason: reason, serial: 0, isDurable: true) }
    }

    var current: StoreDamage? { damage.withLock { $0 } }

    /// Records a finding. On a full disk the record stays in memory, with `isDurable` false.
    /// Blocks.
    func record(_ reason: String) {
        serial.withLock { serial in
            serial += 1
            let reason = current?.reason ?? reason
            let isDurable =
                current?.isDurable == true || (try? file.write(Array(reason.utf8))) != nil
            damage.withLock {
                $0 = StoreDamage(reason: reason, serial: serial, isDurable: isDurable)
            }
        }
    }

    /// Removes the record, unless more damage was found since `repaired` was read. Blocks.
    func clear(_ repaired: StoreDamage) throws(DiskError) {
        try serial.withLock { serial throws(DiskError) in
            guard serial == repaired.serial else { return }
            try file.remove()
            damage.withLock { $0 = nil }
        }
    }
}
