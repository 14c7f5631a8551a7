import Testing

@testable import MigrationJobs

/// Runs the machine against a model of the drives, with a crash after each possible action.
struct ReclaimMachineTests {
    enum Copy: CaseIterable { case equal, pending, different }

    /// What outlasts a crash. Each bucket has one key.
    struct Drives {
        var keys: [String: Copy]
        var directories: Set<String>
        var hasRecord = false
        var isLockedOut = false
        var hasMetadata = true

        init(_ copies: [Copy]) {
            keys = Dictionary(uniqueKeysWithValues: copies.enumerated().map { ("b\($0)", $1) })
            directories = Set(keys.keys)
        }

        /// - Returns: The actions, of which there are at most `limit`.
        mutating func run(_ request: ReclaimMachine.Situation, limit: Int = 100) -> [ReclaimMachine
            .Action]
        {
            guard hasMetadata else { return [] }
            var situation = request
            (situation.buckets, situation.hasBegun) = (directories.sorted(), isLockedOut)
            var (machine, findings) = (ReclaimMachine(situation), ReclaimMachine.Findings())
            var actions: [ReclaimMachine.Action] = []
            while actions.count < limit, let action = machine.next(after: findings) {
                actions.append(action)
                findings.needsLockOut = false
                perform(action, mayDelete: machine.isLockedOut, &findings)
            }
            return actions
        }

        private mutating func perform(
            _ action: ReclaimMachine.Action, mayDelete: Bool,
            _ findings: inout ReclaimMachine.Findings
        ) {
            switch action {
            case .compare(let bucket, let mode):
                if keys[bucket] == .different { findings.hasKept = true }
                if keys[bucket] == .pending, mode != .survey { findings.hasPending = true }
                guard keys[bucket] == .equal, mode == .delete else { return }
                findings.needsLockOut = !mayDelete
                guard mayDelete else { return }
                #expect(isLockedOut, "MinIO could serve the volume without this key")
                keys[bucket] = nil
            case .recordReclaim: hasRecord = true
            case .lockOutMinIO:
                #expect(hasRecord, "an older record would pass as current")
                isLockedOut = true
            case .removeDirectories: #expect(isLockedOut && keys.isEmpty)
            case .removeMetadata:
                #expect(isLockedOut && keys.isEmpty, "the remaining keys would be unreadable")
                (hasMetadata, directories) = (false, [])
            case .reportKeptMetadata: findings.hasKept = true
            case .refuse, .finishRemovals, .checkRemainingCopies: break
            }
        }
    }

    private static let requests: [ReclaimMachine.Situation] = (0..<8).map {
        .init(acceptsFailures: $0 & 1 != 0, isFinished: $0 & 2 != 0, needsMetadata: $0 & 4 != 0)
    }

    @Test(arguments: Copy.allCases, Copy.allCases)
    func `a run after two crashes ends in the same state as an uninterrupted one`(
        first: Copy, second: Copy
    ) {
        for request in Self.requests {
            var whole = Drives([first, second])
            let count = whole.run(request).count
            #expect(count < 100)
            for crashes in (0...count).flatMap({ one in (0...count).map { [one, $0] } }) {
                var drives = Drives([first, second])
                for limit in crashes { _ = drives.run(request, limit: limit) }
                _ = drives.run(request)
                #expect(drives.keys == whole.keys && drives.hasMetadata == whole.hasMetadata)
                #expect(drives.isLockedOut == whole.isLockedOut)
            }
        }
    }

    @Test func `only a finished takeover with equal copies also removes the metadata`() {
        var drives = Drives([.equal, .equal])
        _ = drives.run(.init())
        #expect(drives.keys.isEmpty && drives.hasMetadata)
        _ = drives.run(.init(isFinished: true))
        #expect(!drives.hasMetadata)
    }

    @Test func `a refused or dry run deletes nothing, so a rollback stays possible`() {
        let refusals: [(ReclaimMachine.Situation, ReclaimMachine.Refusal?)] = [
            (.init(isFinished: true), .filesMustStay), (.init(lacksConsent: true), .noConsent),
            (.init(lacksDrive: true), .missingDrive), (.init(isCancelled: true), .cancelled),
            (.init(isDryRun: true, lacksConsent: true, isFinished: true), nil),
        ]
        for (request, refusal) in refusals {
            var drives = Drives([.equal, .different])
            let last = drives.run(request).last
            #expect(last == refusal.map { .refuse($0) } ?? .compare(bucket: "b1", .dryRun))
            #expect(!drives.hasRecord && drives.keys.count == 2)
        }
    }
}
