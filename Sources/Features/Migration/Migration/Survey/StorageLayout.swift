import AdminAPI
import Core
import Messages
import ObjectStore

/// Estimates where the bytes of a version would be stored. Pure.
struct StorageLayout: Sendable {
    /// Allowances for the catalogue's row of a version or a part, and for a reference to a chunk.
    private static let rowBytes = 400
    private static let referenceBytes = 40
    /// For a chunk's header, owner record and index entry on a storage node.
    static let chunkOverheadBytes = 400

    let inlineBytesMax: Int
    let profile: ErasureProfile?

    /// Takes the parts to be of equal size.
    func demand(of listed: ProtoListedVersion, _ object: SourceObject? = nil) -> MigrationDemand {
        var demand = MigrationDemand()
        let size = Int(min(listed.size, UInt64(Limits.objectBytesMax)))
        let head = object?.head ?? ProtoObjectHead()
        let texts =
            (head.headers + head.userMetadata).flatMap { [$0.name, $0.value] }
            + (object?.tags ?? []).flatMap { [$0.key, $0.value] }
        var metadata = texts.reduce(2 * listed.key.count) { $0 + $1.utf8.count }
        metadata += (1 + Int(head.partCount)) * Self.rowBytes
        (demand.objects, demand.bytes) = (listed.isMarker ? 0 : 1, UInt64(size))
        if Limits.sealedBytes(ofPlain: size) <= inlineBytesMax {
            demand.inlineBytes = UInt64(Limits.sealedBytes(ofPlain: size))
        } else {
            let parts = max(1, Int(head.partCount))
            let (whole, rest) = ((size + parts - 1) / parts)
                .quotientAndRemainder(dividingBy: Limits.chunkBytesMax)
            for (bytes, count) in [(Limits.chunkBytesMax, whole * parts), (rest, parts)]
            where bytes > 0 && count > 0 {
                let stored = UInt64(
                    count * (Limits.sealedBytes(ofPlain: bytes) + Self.chunkOverheadBytes))
                metadata += count * Self.referenceBytes
                if let profile, profile.applies(toPlainBytes: bytes) {
                    demand.codedBytes[profile.description, default: 0] += stored
                } else {
                    demand.replicatedBytes += stored
                }
            }
        }
        demand.metadataBytes = UInt64(metadata)
        return demand
    }
}
