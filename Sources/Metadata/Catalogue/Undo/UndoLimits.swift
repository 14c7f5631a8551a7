import Core
import Foundation
import Messages

/// Stateless validation of the commands of undo, like ``RangeLimits``.
enum UndoLimits {
    /// Fits a command line with the longest prefix, each byte escaped.
    private static let runBytesMax: Int = 8 << 10
    /// Fits three documents, one of them with the longest KMS key id, each byte escaped.
    private static let deletedBucketBytesMax: Int = 32 << 10

    static func window(_ milliseconds: Int64) -> String? {
        UndoWindow.isValid(milliseconds) ? nil : "the undo window is out of range"
    }

    /// The fields that feature version 6 has added to older commands.
    static func additions(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        guard case .fenceBucket(let command) = kind else { return nil }
        return encode(command.deleted).count <= deletedBucketBytesMax
            ? nil : "the record of the bucket is too large"
    }

    static func violation(by command: ProtoChangeHistory) -> String? {
        switch command.change {
        case .clusterWindow(let change): window(change.windowMs)
        case .bucketWindow(let change): window(change.windowMs)
        case .purge(let prefix): prefix.isEmpty ? nil : RangeLimits.key(prefix)
        case .beginRun(let run):
            run.command.utf8.count + run.request.utf8.count <= runBytesMax
                ? nil : "the description of the run is too long"
        case .trim, .returnAs, .endRun: nil
        case nil: "the command changes nothing"
        }
    }

    static func violation(by command: ProtoApplyUndo) -> String? {
        RangeLimits.count(command.steps.count)
            ?? command.steps.lazy.compactMap { step -> String? in
                guard [.move, .edit, .unhide, .remove].contains(step.action),
                    step.markers.count <= CatalogueLimits.markersPerUndoStepMax
                else { return "the step cannot be applied" }
                return violation(by: step)
                    ?? step.markers.lazy.compactMap(RangeLimits.version).first
            }.first
    }

    static func violation(by command: ProtoCommitCopy) -> String? {
        let step: ProtoUndoStep = command.step
        guard case .multipart(let body) = step.body.kind else {
            return violation(by: step) ?? RangeLimits.body(step.body, size: step.head.size)
                ?? RangeLimits.missing(command.missing)
        }
        return violation(by: step) ?? RangeLimits.id(body.upload, "upload")
            ?? RangeLimits.completed(command.parts)
    }

    private static func violation(by step: ProtoUndoStep) -> String? {
        RangeLimits.key(step.key) ?? RangeLimits.head(step.head)
            ?? RangeLimits.access(step.head.access) ?? RangeLimits.additions(to: step.head)
            ?? RangeLimits.tags(step.tags.tags) ?? RangeLimits.version(step.head.version)
    }
}
