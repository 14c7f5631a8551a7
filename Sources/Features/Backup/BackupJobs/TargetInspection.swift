import Backup
import Messages

/// Compares what a gateway finds in its target with the cluster's records. Pure.
struct TargetInspection: Equatable, Sendable {
    /// The identity that the next backup records; `nil` if the target has none yet.
    private(set) var id: String?
    /// Why nothing may be written or deleted there.
    private(set) var absence: String?
    /// The backups that are recorded as complete in this location, and are not there or damaged.
    let missing: Set<String>
    /// The ID in the target's marker.
    let marker: String?

    /// - Parameters:
    ///   - present: The finished backups that were found in the target.
    ///   - damaged: Those of them that are not whole. They still identify the target.
    init(
        of location: String, records: [ProtoBackupRecord], marker: String?, present: Set<String>,
        damaged: Set<String> = []
    ) {
        self.marker = marker
        let here: [ProtoBackupRecord] = records.filter { $0.target == location }
        let complete: [ProtoBackupRecord] = here.filter { $0.state == .complete }
        missing = Set(complete.map(\.id)).subtracting(present).union(damaged)
        guard complete.contains(where: \.isByGateway) else {
            id = marker
            return
        }
        let expected: String? = Self.expectedID(of: location, in: records)
        id = expected ?? marker
        var own: [ProtoBackupRecord] = complete.filter {
            $0.isByGateway && $0.targetID == expected ?? ""
        }
        // Earlier releases wrote no marker, so their backups identify the target until it has one.
        if own.isEmpty, marker == nil { own = complete.filter(\.isByGateway) }
        let finding: String
        if let expected, let marker, marker != expected {
            finding = "was replaced: it has the marker of another target"
        } else if own.contains(where: { present.contains($0.id) }) || own.isEmpty && marker != nil {
            return
        } else {
            finding =
                marker == nil
                ? "is absent: it has no marker and none of the recorded backups"
                : "was emptied: it has none of the recorded backups"
        }
        absence =
            "the backup target \(location) \(finding), so no backups are written. Mount it or put "
            + "its files back; to start over in what is there now, run `dstnode backup accept-target`"
    }

    static func expectedID(of location: String, in records: [ProtoBackupRecord]) -> String? {
        records.last { $0.target == location && !$0.targetID.isEmpty }?.targetID
    }
}

extension ProtoBackupRecord {
    /// The target of any other backup may be a directory of another machine.
    var isByGateway: Bool { isScheduled || !targetID.isEmpty }

    var hasAllData: Bool { hasData && data.omittedChunks == 0 }

    var hasFailedReadBack: Bool { !readBack.failure.isEmpty }
}
