import Messages
import SQLite

/// The wrapped key ring. It is stored in the cluster's row, so the change feed carries it only
/// when that row changes.
extension SystemChange {
    func putKeyRing(_ ring: ProtoKeyRing) throws(SQLiteError) -> [UInt8] {
        guard var stored = try cluster(), ring.generation == stored.keyRing.generation &+ 1 else {
            return result(.preconditionFailed, "the key ring changed in the meantime")
        }
        stored.keyRing = ring
        try connection.statement("UPDATE cluster SET value = ?1, revision = ?2")
            .bind(1, (try? stored.serializedBytes()) ?? []).bind(2, nextRevision()).run()
        return result(.none)
    }
}

extension SystemLimits {
    static func keyRing(_ ring: ProtoKeyRing) -> String? {
        if ring.current.slots.isEmpty { return "the key ring has no slot" }
        let bytes: [UInt8] = (try? ring.serializedBytes()) ?? []
        return bytes.count > CatalogueLimits.keyRingBytesMax ? "the key ring is too large" : nil
    }
}
