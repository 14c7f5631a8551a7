import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// One version id of a key, as each side lists it. Pure.
struct VersionPair: Equatable, Sendable {
    private static let detailBytesMax = 1_000

    let key: [UInt8]
    let id: Data
    var source: ProtoListedVersion?
    var local: ProtoListedVersion?
    /// A client has written, edited or deleted it here.
    var isOverridden = false
    /// The source's newest.
    var isCurrent = false
    /// A version that is newer at the source, and older here.
    var overtakes: Data?
    /// It is the first of a key that has too many versions to list.
    var startsTruncated = false

    /// The source's versions in its order, then those that are only here.
    static func all(of history: KeyHistory) -> [VersionPair] {
        var positions = Dictionary(
            history.local.enumerated().map { ($1.version, $0) }, uniquingKeysWith: min)
        var pairs: [VersionPair] = []
        var previous: Int?
        for listed in history.source {
            var pair = VersionPair(key: history.key, id: listed.version, source: listed)
            pair.isCurrent = pairs.isEmpty
            if let position = positions.removeValue(forKey: pair.id) {
                pair.local = history.local[position]
                if !history.overridden.contains(pair.id) {
                    if let previous, previous > position {
                        pair.overtakes = history.local[previous].version
                    }
                    previous = position
                }
            }
            pairs.append(pair)
        }
        for listed in history.local where positions[listed.version] != nil {
            pairs.append(VersionPair(key: history.key, id: listed.version, local: listed))
        }
        for index in pairs.indices {
            pairs[index].isOverridden = history.overridden.contains(pairs[index].id)
            pairs[index].startsTruncated = index == 0 && history.isTruncated
        }
        return pairs
    }

    static let truncation = "its key has more than \(ImportBounds.versionsPerKeyMax) versions"

    static func text(ofID id: Data) -> String {
        VersionID(bytes: id)?.description ?? String(decoding: id, as: UTF8.self).excerpt()
    }

    /// - Throws: `unreadable` if it cannot be stored under this name.
    func name() throws(SourceError) -> (key: ObjectKey, version: VersionID) {
        let refusal = source.flatMap(ImportBounds.refusal(of:))
        guard refusal == nil, let key = try? ObjectKey(key), let version = VersionID(bytes: id)
        else { throw .unreadable(refusal ?? "its key or version id is invalid") }
        return (key, version)
    }

    func finding(_ kind: MigrationFinding.Kind, _ detail: String, in bucket: String)
        -> MigrationFinding
    {
        var finding = MigrationFinding(
            bucket: bucket, kind: kind, detail: detail.excerpt(ifOver: Self.detailBytesMax))
        finding.key = String(decoding: key, as: UTF8.self).excerpt()
        finding.versionId = id.isEmpty ? nil : Self.text(ofID: id)
        return finding
    }
}
