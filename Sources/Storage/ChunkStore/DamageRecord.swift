import Core
import Synchronization

/// The store may lack copies that it acknowledged, and they have not been fetched again yet.
package struct StoreDamage: Equatable, Sendable {
    /// The first cause that was found.
    package let reason: String
    /// Rises with every finding: a repair covers only the findings from before it began.
    package let serial: Int
    /// Whether a restart would find it.
    package let isDurable: Bool
}

/// Keeps ``StoreDamage`` in the file `repair-pending`. It is written before the index forgets the
/// lost chunks, which removes the evidence.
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

    /// Blocks. On a full disk the record stays in memory, with `isDurable` false.
    func raise(_ reason: String) {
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

    /// Does nothing if more was found since `repaired`. Blocks.
    func clear(_ repaired: StoreDamage) throws(DiskError) {
        try serial.withLock { serial throws(DiskError) in
            guard serial == repaired.serial else { return }
            try file.remove()
            damage.withLock { $0 = nil }
        }
    }
}
