import Core
import Messages
import Placement

extension Liveness.Report {
    init(_ request: ProtoHeartbeatRequest) {
        self.init(
            usedBytes: request.usedBytes, freeBytes: request.freeBytes,
            refusesWrites: request.refusesWrites, isBehind: request.isBehind,
            isBelowReserve: request.isBelowReserve, epoch: request.epoch,
            problems: Array(request.problems.prefix(CoordinatorLimits.problemsPerNodeMax)))
        typedProblems = Array(request.typedProblems.prefix(CoordinatorLimits.problemsPerNodeMax))
        notes = Array(request.notes.prefix(CoordinatorLimits.problemsPerNodeMax))
        if request.hasFileSystemFreeBytes { fileSystemFreeBytes = request.fileSystemFreeBytes }
        sizeMix = SizeMix(
            replicatedPercent: request.replicatedPercent, paddingPercent: request.paddingPercent)
    }
}

extension DiskUse {
    init(_ report: Liveness.Report) {
        self.init(usedBytes: report.usedBytes, freeBytes: report.freeBytes)
    }
}
