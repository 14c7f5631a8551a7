import Core
import Raft
import Simulation

@testable import RaftLog

/// A log on a disk that records every crash point, with the states that the log may validly recover
/// to from each.
final class CrashedLog {
    static let segmentBytes = 16 << 10

    let disk = JournalDisk()
    let log: RaftLog
    private(set) var model = LogModel()
    /// All states of the log, in the order in which they were requested.
    private var states = [LogModel()]
    private var expectations: [CrashExpectation] = []

    /// The states that are valid after a power cut.
    private struct CrashExpectation {
        /// From the last acknowledged state to the last requested one.
        var states: ClosedRange<Int>
        /// A call that may be done in part, between any of its items, or `false`: the last alone.
        var isCut: Bool
    }

    init() throws {
        expectations.append(CrashExpectation(states: 0...0, isCut: false))
        log = try RaftLog(disk: disk, segmentBytes: Self.segmentBytes, seed: 1)
    }

    private func note(from first: Int? = nil) {
        let first = first ?? expectations[expectations.count - 1].states.lowerBound
        expectations.append(CrashExpectation(states: first...states.count - 1, isCut: false))
        disk.note(expectations.count - 1)
    }

    func perform(_ operation: LogOperation) throws {
        let before = states.count
        var next = model
        for step in Self.pieces(of: operation) {
            next.apply(step)
            states.append(next)
        }
        note()
        do throws(RaftLogError) {
            try operation.perform(on: log)
            model = next
        } catch {
            guard error == .full else { throw error }
            // The log is unchanged, but a crash may still reveal records that the call wrote.
            precondition(before > 0)
            states.append(model)
            note()
        }
    }

    /// A call is one record unless it is long.
    private static func pieces(of operation: LogOperation) -> [LogOperation] {
        guard case .append(let writes) = operation else { return [operation] }
        let bytes = writes.reduce(0) { sum, write in
            write.entries.reduce(sum + 40) { $0 + LogItem.entry(write.range, $1).byteCount }
        }
        return bytes > segmentBytes / 4 ? LogModel.steps(of: operation) : [operation]
    }

    func append(_ writes: GroupWrite...) throws { try perform(.append(writes)) }

    func sync() throws {
        try log.sync()
        note(from: states.count - 1)
    }

    // MARK: After a cut

    /// - Returns: Whether the log may hold `found` after a cut at `point`.
    func isPossible(_ found: LogModel, at point: JournalDisk.Point) -> Bool {
        states[expectations[point.note].states].contains(found)
    }

    /// Describes the valid states at `point`, for failure messages.
    func expectedStates(at point: JournalDisk.Point) -> String {
        let range = expectations[point.note].states
        return "states \(range.lowerBound) to \(range.upperBound)"
    }

    /// Opens what a power cut left.
    static func open(_ disk: JournalDisk) throws -> LogModel {
        try LogModel.read(RaftLog(disk: disk, segmentBytes: segmentBytes, seed: 2))
    }
}
