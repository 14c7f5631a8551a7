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
    private static let chunkOverheadBytes = 400
    private static let pageBytes = 4096

    let inlineBytesMax: Int
    let profile: ErasureProfile?

    /// With the header, in whole pages.
    private static func extentBytes(_ payloadBytes: Int) -> Int {
        (payloadBytes + chunkOverheadBytes + pageBytes - 1) / pageBytes * pageBytes
    }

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
        if Limits.encryptedBytes(ofPlain: size) <= inlineBytesMax {
            demand.inlineBytes = UInt64(Limits.encryptedBytes(ofPlain: size))
        } else {
            let parts = max(1, Int(head.partCount))
            let (whole, rest) = ((size + parts - 1) / parts)
                .quotientAndRemainder(dividingBy: Limits.chunkBytesMax)
            for (bytes, count) in [(Limits.chunkBytesMax, whole * parts), (rest, parts)]
            where bytes > 0 && count > 0 {
                let encrypted = Limits.encryptedBytes(ofPlain: bytes)
                metadata += count * Self.referenceBytes
                if let profile, profile.applies(toPlainBytes: bytes),
                    let layout = StripeLayout(profile, chunkBytes: encrypted)
                {
                    let all = layout.slots.reduce(0) {
                        $0 + Self.extentBytes(layout.fragmentBytes(of: $1))
                    }
                    demand.codedBytes[profile.description, default: 0] += UInt64(
                        count * all * profile.dataCount / profile.width)
                } else {
                    demand.replicatedBytes += UInt64(count * Self.extentBytes(encrypted))
                }
            }
        }
        demand.metadataBytes = UInt64(metadata)
        return demand
    }
}

extension StorageLayout {
    init(_ objects: ObjectService, profile: ErasureProfile?) {
        self.init(inlineBytesMax: objects.inlineBytesMax, profile: profile)
    }
}
