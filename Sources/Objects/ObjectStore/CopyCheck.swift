import Core
import Foundation
import Messages
import Placement

/// The result of a deep check (`dstnode fsck --deep`) of one chunk or inline body. From the state
/// of each copy, it decides which damage to record in the catalogue or to clear. Does no I/O.
package struct CopyCheck: Sendable {
    enum Copy: Sendable {
        case good
        /// The node has no copy. The census, which checks that copies exist, reports this.
        case absent
        /// The copy fails the node's own checksums, so a repair replaces it.
        case corrupt
        /// The copy fails verification here but passes the node's checksums, so a repair would keep
        /// it.
        case undecryptable
        /// The node did not respond.
        case unknown

        init(_ failure: ChunkFetchFailure) {
            switch failure {
            case .notFound, .deleted, .otherSlot: self = .absent
            case .corrupt: self = .corrupt
            case .unreachable: self = .unknown
            }
        }
    }

    /// The finding to record in the catalogue, if any.
    package private(set) var finding: ProtoFinding?
    /// Set if the body's key-encryption key is not configured here, so nothing was checked.
    package var lacksKey: ProtoBodyAddress?
    /// The body uses SSE-C or SSE-KMS, so its bytes were verified without being decrypted.
    package var hasCustomerKey = false
    package private(set) var verifiedBytes = 0
    package private(set) var corruptCopies = 0
    package private(set) var unknownCopies = 0

    init() {}

    /// For an inline body (one stored in the catalogue), or a data key that cannot be decrypted.
    ///
    /// - Parameter witness: Identifies the checked data: a chunk id, or the nonce of a wrapped key.
    init(_ entry: ProtoWalkEntry, witness: Data, isIntact: Bool) {
        verifiedBytes = isIntact ? Int(entry.size) : 0
        note(entry, witness, damage: isIntact ? .none : .undecryptable, isVerified: isIntact)
    }

    /// For a replicated chunk.
    ///
    /// - Parameter elsewhere: The best copy on the other storage nodes, if they were searched.
    init(
        _ entry: ProtoWalkEntry, _ chunk: ChunkID, bytes: Int,
        replicas: [(node: NodeID, copy: Copy)], elsewhere: Copy
    ) {
        let copies = replicas.map(\.copy)
        let good = copies.count { $0 == .good }
        let available = good + (elsewhere == .good ? 1 : 0)
        var whole = Copy.unknown
        if Redundancy(of: chunk, available: available).isReadable {
            whole = .good
        } else if !copies.contains(.unknown), elsewhere != .unknown {
            whole = copies.allSatisfy { $0 == .absent } ? .absent : .corrupt
        }
        self.init(entry, chunk, verifiedBytes: good * bytes, replicas: replicas, whole: whole)
    }

    /// - Parameters:
    ///   - replicas: Copies or fragments.
    ///   - whole: Whether the chunk can be read, from any nodes.
    init(
        _ entry: ProtoWalkEntry, _ chunk: ChunkID, verifiedBytes: Int,
        replicas: [(node: NodeID, copy: Copy)], whole: Copy
    ) {
        func count(_ copy: Copy) -> Int { replicas.count { $0.copy == copy } }
        self.verifiedBytes = verifiedBytes
        corruptCopies = count(.corrupt) + count(.undecryptable)
        unknownCopies = count(.unknown)
        let hasCopy = whole == .good
        var damage = ProtoDamage.none
        if hasCopy, count(.undecryptable) > 0 {
            damage = .badCopy
        } else if whole == .corrupt {
            damage = .corrupt
        }
        // An earlier finding of a bad copy is cleared only if every node has responded, because an
        // unresponsive one may hold that copy.
        let isVerified = hasCopy && (unknownCopies == 0 || entry.damage.damage != .badCopy)
        note(
            entry, Data(chunk.bytes), damage: damage, isVerified: isVerified,
            lacking: replicas.filter { $0.copy == .corrupt }.map(\.node))
    }

    /// Sets ``finding``, unless there is nothing to record or clear.
    ///
    /// - Parameters:
    ///   - witness: Identifies the checked data: the chunk id, or for an inline body the nonce of
    ///     its wrapped key. The catalogue ignores the finding if the body no longer contains it.
    ///   - isVerified: The data was readable, so damage that an earlier read recorded may be
    ///     cleared.
    ///   - lacking: The nodes whose copy needs a repair.
    private mutating func note(
        _ entry: ProtoWalkEntry, _ witness: Data, damage: ProtoDamage, isVerified: Bool,
        lacking: [NodeID] = []
    ) {
        var found = ProtoFinding()
        found.address = entry.address
        found.witness = witness
        found.damage = damage
        found.lacking = lacking.map(\.data)
        let old = entry.damage
        if isVerified, old.witness == witness, old.damage.needsReading, old.damage != damage {
            found.clears = old.damage
        }
        // Without a nonce of the right length, the catalogue could not identify the body.
        let isValid = [ChunkID.byteCount, BlockCipher.nonceBytes].contains(witness.count)
        if isValid, damage != .none || found.clears != .none || corruptCopies > 0 {
            finding = found
        }
    }
}
