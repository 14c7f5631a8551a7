import AdminAPI
import ClusterView
import Core
import Foundation
import Messages

/// Summarizes the coordinators' reports of the census, which checks that every referenced chunk is
/// on its replica nodes. Pure.
enum CensusSummary {
    /// Sets `census` and adds its problems.
    static func describe(
        _ survey: ClusterSurvey, in report: inout ClusterReport, now: WallTime = SystemClocks().wall
    ) {
        let ranges = Array(statuses(survey).values)
        guard !ranges.isEmpty else { return }
        var census = CensusReport()
        var unlisted = false
        for range in ranges {
            census.isPending = census.isPending || range.last.request < survey.state.censusRequest
            census.objects += range.last.objects
            census.chunks += range.last.chunks
            census.presentCopies += range.last.present
            census.unknownCopies += range.last.nodes.reduce(0) { $0 + $1.unknown }
            census.missingCopies += range.repairsLeft + range.last.unqueued
            census.damagedObjects += range.damaged
            census.unreadableObjects += range.unreadable
            unlisted = unlisted || range.last.unrecorded > 0
        }
        if ranges.count == Set(survey.state.ranges.map(\.range)).count,
            ranges.allSatisfy(\.hasLast),
            let oldest = ranges.map(\.last.finishedMs).min()
        {
            census.finishedMilliseconds = oldest
            census.ageSeconds = max(0, now.milliseconds - oldest) / 1000
        }
        report.census = census
        if census.damagedObjects > 0 || unlisted {
            report.add(
                .census,
                "damaged objects: \(unlisted ? "more than " : "")\(census.damagedObjects). "
                    + "List them with `dstnode fsck --damaged`, then overwrite or delete them")
        }
        if ranges.contains(where: { $0.last.request < survey.state.censusAlarm }) {
            report.add(
                .census,
                "copies may be missing after disk damage, an incomplete move or a restore: a "
                    + "census is checking them")
        }
        if census.missingCopies > 0 {
            report.add(
                .census,
                "chunk copies found missing or corrupt and not repaired yet: "
                    + "\(census.missingCopies). See `dstnode repair status`")
        }
    }

    static func progress(_ survey: ClusterSurvey) -> FsckProgress {
        func name(_ id: Data) -> String {
            NodeID(bytes: id).map { survey.state.nodes[$0]?.name ?? "\($0)" } ?? "unknown"
        }
        var progress = FsckProgress()
        progress.request = survey.state.censusRequest
        let statuses = statuses(survey)
        for id in survey.state.ranges.map(\.range) {
            let status = statuses[id] ?? ProtoCensusStatus()
            var range = FsckProgress.Range()
            range.objects = status.objects
            if status.hasLast { range.last = census(status.last, name) }
            if status.hasRunning {
                range.runningRequest = status.running.request
                range.checkedObjects = status.running.objects
            }
            (range.repairsQueued, range.repairsLeft) = (status.repairsQueued, status.repairsLeft)
            (range.oldestRepair, range.newestRepair) = (status.oldestRepair, status.newestRow)
            progress.ranges["\(id)"] = range
        }
        let damage = survey.replies.flatMap(\.groups).filter { !$0.damage.isEmpty }.map {
            ("\(RangeID(rawValue: $0.range))", $0.damage)
        }
        if !damage.isEmpty { progress.damage = Dictionary(damage) { first, _ in first } }
        let comparing = survey.replies.flatMap(\.groups).filter(\.hasComparing).map {
            ("\(RangeID(rawValue: $0.range))", percent(of: $0.comparing, objects: $0.objectCount))
        }
        if !comparing.isEmpty { progress.comparing = Dictionary(comparing, uniquingKeysWith: max) }
        let compared = survey.replies.flatMap(\.groups).filter(\.hasComparison)
        progress.comparedRows = survey.replies.reduce(0) { $0 &+ $1.comparedRows }
        for group in compared.sorted(by: { $0.comparison.sequence < $1.comparison.sequence }) {
            var comparison = FsckProgress.Comparison()
            comparison.request = group.comparison.censusRequest
            comparison.differing = group.comparison.differing.map(name)
            comparison.rebuilt = group.comparison.rebuilt.map(name)
            comparison.isUndecided = group.comparison.isUndecided
            let unknown: [Data] = group.comparison.unknown
            if !unknown.isEmpty {
                comparison.unknown = unknown.map(name)
                comparison.isRepeated = survey.replies.contains { unknown.contains($0.node) }
            }
            progress.comparisons["\(RangeID(rawValue: group.range))"] = comparison
        }
        return progress
    }

    /// An object has about two rows. The integrity check reads them, and the comparison again.
    private static func percent(of progress: ProtoComparisonProgress, objects: UInt64) -> Double {
        let rows: Double = max(1, 2 * Double(objects))
        let checked: Double =
            progress.hasCheckedRows ? min(1, Double(progress.checkedRows) / rows) : 1
        guard progress.hasComparedRows else { return 100 * checked }
        return 50 * (checked + min(1, Double(progress.comparedRows) / rows))
    }

    private static func census(
        _ record: ProtoCensusRecord, _ name: (Data) -> String
    ) -> FsckProgress.Census {
        var census = FsckProgress.Census()
        (census.request, census.objects, census.chunks) = (
            record.request, record.objects, record.chunks
        )
        (census.presentCopies, census.inFlightCopies) = (record.present, record.inFlight)
        (census.unverifiedChunks, census.unlistedChunks) = (record.unverified, record.unrecorded)
        for node in record.nodes {
            census.nodes[name(node.node), default: .init()].missing += node.missing
            census.nodes[name(node.node), default: .init()].unknown += node.unknown
        }
        return census
    }

    /// Each range's status, from its leader, or else from the replica that has applied the most.
    private static func statuses(_ survey: ClusterSurvey) -> [RangeID: ProtoCensusStatus] {
        var best: [RangeID: (rank: (UInt64, Int, UInt64), status: ProtoCensusStatus)] = [:]
        for reply in survey.replies {
            for group in reply.groups where group.hasCensus {
                let isLeader = group.leader == reply.node
                let rank = (isLeader ? group.term : 0, isLeader ? 1 : 0, group.appliedIndex)
                let range = RangeID(rawValue: group.range)
                if best[range].map({ $0.rank < rank }) ?? true {
                    best[range] = (rank, group.census)
                }
            }
        }
        return best.mapValues(\.status)
    }
}
