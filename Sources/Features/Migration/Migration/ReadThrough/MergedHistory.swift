import Core
import Foundation
import Messages

/// One key's versions as clients see them during a migration: those written here, and below them
/// the source's without the overridden ones. Pure.
struct MergedHistory {
    /// Newest first. Those of the source have an origin. Overridden ones stay as places at which a
    /// listing may continue.
    private var rows: [(version: ProtoListedVersion, isVisible: Bool)]
    /// The source does not list the key, so it may have further versions.
    var isPartial: Bool = false

    /// - Parameters:
    ///   - source: Newest first.
    ///   - local: The versions that clients have written or edited, newest first.
    init(
        source: [ProtoListedVersion] = [], local: [ProtoListedVersion] = [],
        overridden: Set<ProtoVersionName> = []
    ) {
        var unplaced = Dictionary(local.map { ($0.version, $0) }) { first, _ in first }
        rows = local.filter { !$0.hasOrigin }.map { ($0, true) }
        for var version in source {
            let here = unplaced[version.version]
            if let here, here.hasOrigin, here.isSameWrite(as: version) {
                rows.append((here, true))
                unplaced[version.version] = nil
                continue
            }
            version.origin = ProtoOrigin()
            rows.append((version, here == nil && !overridden.contains(version.name)))
        }
        // An edited version outlives its deletion or replacement at the source.
        for edited in local where edited.hasOrigin && unplaced[edited.version] != nil {
            let older = rows.firstIndex {
                $0.version.hasOrigin && $0.version.modifiedMs < edited.modifiedMs
            }
            rows.insert((edited, true), at: older ?? rows.count)
        }
        let latest = rows.firstIndex(where: \.isVisible)
        for index in rows.indices { rows[index].version.isLatest = index == latest }
    }

    var versions: [ProtoListedVersion] { rows.filter(\.isVisible).map(\.version) }

    /// If the marker's version is gone from the source, the source's versions are listed again.
    ///
    /// - Parameter isNullNext: Whether a null version written here directly follows the marker.
    func versions(after marker: VersionID, isNullNext: Bool) -> [ProtoListedVersion] {
        let id = marker.data
        let matches = rows.indices.filter {
            rows[$0].version.version == id || VersionMarker.isPosition(marker, of: rows[$0].version)
        }
        // An edited null version hides a newer one of the source.
        let index = matches.first { rows[$0].isVisible } ?? matches.first
        if let index { return rows[(index + 1)...].filter(\.isVisible).map(\.version) }
        if marker.isNull { return [] }
        return Array(
            versions.drop { version in
                guard !version.hasOrigin else { return false }
                guard let id = VersionID(nativeBytes: version.version), !id.isNull else {
                    return !isNullNext
                }
                return id.sequence >= marker.sequence
            })
    }
}

/// The NextVersionIdMarker of a merged listing. It is also a position for the range, which never
/// skips a version if the migration ends between two pages.
enum VersionMarker {
    static let startOfKey = VersionID.marker(ofNullAt: .max)
    static let endOfKey = VersionID.marker(ofNullAt: 0)
    static let startOfSource = VersionID.marker(ofNullAt: VersionID.importedSequenceEnd)

    /// - Parameter next: The key's next older version.
    static func between(_ last: ProtoListedVersion, and next: ProtoListedVersion?) -> VersionID {
        guard let next else { return endOfKey }
        if last.hasOrigin { return position(of: last) }
        guard !next.hasOrigin else { return startOfSource }
        if let id = VersionID(nativeBytes: last.version), !id.isNull { return id }
        return .marker(ofNullAt: (VersionID(nativeBytes: next.version)?.sequence ?? 0) + 1)
    }

    /// Whether it marks a position among the source's versions.
    static func isInSource(_ marker: VersionID) -> Bool {
        marker.sequence == VersionID.importedSequenceEnd && marker != startOfSource
    }

    static func isPosition(_ marker: VersionID, of version: ProtoListedVersion) -> Bool {
        version.hasOrigin && isInSource(marker) && position(of: version) == marker
    }

    /// A version that has not been copied has no sequence, so the FNV-1a hash of its id stands in.
    /// The time tells null versions apart.
    private static func position(of version: ProtoListedVersion) -> VersionID {
        let name = version.version.isEmpty ? Data("\(version.modifiedMs)".utf8) : version.version
        let hash = name.reduce(0xCBF2_9CE4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        return VersionID(sequence: VersionID.importedSequenceEnd, random: hash)
    }
}

extension ProtoListedVersion {
    var name: ProtoVersionName { .with { ($0.key, $0.version) = (key, version) } }
}
