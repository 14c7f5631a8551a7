import ClusterView
import Core
import Messages

/// Early warnings about the size of the catalogue. They leave the cluster healthy. Pure.
enum CatalogueSizeWarnings {
    private static let daysMin: UInt64 = 14

    static func notes(_ survey: ClusterSurvey) -> [String] {
        let ranges: [String] = objectCounts(survey).sorted { $0.key < $1.key }.compactMap {
            note(on: $0.key, objects: $0.value)
        }
        let disks: [String] = survey.replies.filter(\.hasDisk).compactMap { reply in
            let name = NodeID(bytes: reply.node).flatMap { survey.state.nodes[$0]?.name }
            return note(on: reply.disk).map { "\(name ?? "a coordinator"): \($0)" }
        }
        return ranges + disks.sorted()
    }

    /// The object counts of the data ranges that have reported.
    static func objectCounts(_ survey: ClusterSurvey) -> [RangeID: UInt64] {
        let groups = survey.replies.flatMap(\.groups).filter(\.hasObjectCount)
        return Dictionary(
            groups.map { (RangeID(rawValue: $0.range), $0.objectCount) }, uniquingKeysWith: max)
    }

    static func note(on range: RangeID, objects: UInt64) -> String? {
        let supported: UInt64 = Limits.supportedRangeObjects
        guard objects >= supported / 5 * 4 else { return nil }
        return
            "\(range) has \(objects) objects, \(objects > supported ? "above" : "near") the supported "
            + "\(supported): put new objects into other buckets, or delete some. See \"Limits\" in the manual"
    }

    static func note(on disk: ProtoCatalogueDisk) -> String? {
        // A disk below its reserve is reported as a problem.
        guard disk.freeBytes >= disk.reservedBytes else { return nil }
        let spare: UInt64 = disk.freeBytes - disk.reservedBytes
        guard spare >= disk.largestRangeBytes else {
            return
                "its disk has no space for a copy of the largest range (\(size(disk.largestRangeBytes)) needed, "
                + "\(size(spare)) free), which backups and new coordinators need: enlarge it"
        }
        guard disk.lossPerDayBytes > 0, spare / disk.lossPerDayBytes < daysMin else { return nil }
        let hours = Int(Double(spare) / Double(disk.lossPerDayBytes) * 24)
        return "its disk fills by \(size(disk.lossPerDayBytes)) a day, and will be full in about "
            + (hours < 48 ? "\(hours) h" : "\(hours / 24) days") + ": enlarge it, or delete objects"
    }

    private static func size(_ bytes: UInt64) -> String { ByteSize.format(Int(clamping: bytes)) }
}
