import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// The differences between the two sides of one version. Pure.
struct VersionComparison: Sendable {
    private(set) var differences: [(kind: MigrationFinding.Kind, detail: String)] = []

    mutating func add(_ kind: MigrationFinding.Kind, _ detail: String) {
        differences.append((kind, detail))
    }

    mutating func compare(listed source: ProtoListedVersion, _ local: ProtoListedVersion) {
        compare(.type, "it", source, local) { $0.isMarker ? "a delete marker" : "an object" }
        compare(.modified, "Last-Modified", source.modifiedMs, local.modifiedMs, Self.time)
        guard !source.isMarker, !local.isMarker else { return }
        compare(.size, "the size", source.size, local.size) { "\($0)" }
        compare(.etag, "the ETag", source.etag, local.etag) { $0 }
    }

    mutating func compare(head source: ProtoObjectHead, _ local: ProtoObjectHead) {
        compare(.size, "the size", source.size, local.size) { "\($0)" }
        compare(.etag, "the ETag", source.etag, local.etag) { $0 }
        // A copy may have a checksum that the source did not keep.
        if ObjectChecksum(source.checksum) != nil {
            compare(.checksum, "the checksum", source.checksum, local.checksum) { checksum in
                ObjectChecksum(checksum).map {
                    "\($0.algorithm.rawValue) \(checksum.value.base64EncodedString())"
                } ?? "absent"
            }
        }
        // Not the storage class, which the source's lifecycle rules may change at any time.
        compareFields(.metadata, source, local) { head in
            head.headers.filter { $0.name != StorageClass.headerName }.map { ($0.name, $0.value) }
                + head.userMetadata.map { ("x-amz-meta-" + $0.name, $0.value) }
        }
        compare(.retention, "the retention", source.retention, local.retention) {
            $0.mode == .none ? "absent" : "\($0.mode) until \(Self.time($0.untilMs))"
        }
        compare(.legalHold, "the legal hold", source.legalHold, local.legalHold) {
            $0 == .on ? "on" : "off"
        }
    }

    mutating func compare(tags source: [ProtoTag], _ local: [ProtoTag]) {
        compareFields(.tags, source, local) { $0.map { ("the tag " + $0.key, $0.value) } }
    }

    mutating func compare(parts source: [SourcePart], _ local: [SourcePart]) {
        compare(.parts, "the number of parts", source.count, local.count) { "\($0)" }
        guard source.count == local.count, let (theirs, ours) = zip(source, local).first(where: !=)
        else { return }
        compare(.parts, "a part", theirs, ours) { "number \($0.number) with \($0.size) bytes" }
    }

    private static func time(_ milliseconds: Int64) -> String {
        // Up to the year 9999.
        guard (0..<253_402_300_800_000).contains(milliseconds) else { return "\(milliseconds) ms" }
        return ISODate.formatPrecise(WallTime(milliseconds: milliseconds))
    }

    /// As bytes: `String` equates different Unicode forms.
    private mutating func compare<Value>(
        _ kind: MigrationFinding.Kind, _ name: String, _ source: Value, _ local: Value,
        _ text: (Value) -> String
    ) {
        let (theirs, ours) = (text(source), text(local))
        if theirs.utf8.elementsEqual(ours.utf8) { return }
        add(kind, "\(name) is \(theirs) at the source and \(ours) here")
    }

    /// One difference for all fields, so that their number per version is bounded.
    private mutating func compareFields<Value>(
        _ kind: MigrationFinding.Kind, _ source: Value, _ local: Value,
        _ fields: (Value) -> [(String, String)]
    ) {
        let sides = [source, local].map { side in
            Dictionary(fields(side).map { (Array($0.utf8), $1) }) { $0 + "," + $1 }
        }
        var each = VersionComparison()
        let names = Set(sides.flatMap(\.keys)).sorted { $0.lexicographicallyPrecedes($1) }
        for name in names {
            each.compare(
                kind, String(decoding: name, as: UTF8.self), sides[0][name], sides[1][name]
            ) {
                $0.map { "\"\($0)\"" } ?? "absent"
            }
        }
        guard !each.differences.isEmpty else { return }
        add(kind, each.differences.map(\.detail).joined(separator: "; "))
    }
}
