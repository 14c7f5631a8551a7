import Migration

/// Decides the actions of one run of `dstnode migrate reclaim`, one at a time. Pure.
///
/// ```
/// finishRemovals ─► checkRemainingCopies ─► compare each bucket ─► removeDirectories
///                   or a survey               ▼        ▲           removeMetadata
///                                      recordReclaim ─► lockOutMinIO
/// ```
///
/// A run can end after any action, and the next run starts from what the drives show. Nothing is
/// deleted before MinIO is locked out, and `.minio.sys` goes last.
struct ReclaimMachine {
    /// The request, and what the node knows when the run begins.
    struct Situation {
        var isDryRun: Bool = false
        var acceptsFailures: Bool = false
        /// Other programs may use the files, and the request does not say to delete them anyway.
        var lacksConsent: Bool = false
        var lacksDrive: Bool = false
        var isCancelled: Bool = false
        var isFinished: Bool = false
        /// An earlier run has locked MinIO out.
        var hasBegun: Bool = false
        /// The take-over has finished without some users or buckets.
        var needsMetadata: Bool = false
        var buckets: [String] = []
    }

    enum Refusal: Equatable { case noConsent, missingDrive, cancelled, filesMustStay }

    enum Action: Equatable {
        case refuse(Refusal)
        /// Completes the deletions of keys that a crash has interrupted.
        case finishRemovals
        /// Throws unless the copy can finish.
        case checkRemainingCopies
        /// With `delete`, it ends at the first key to delete unless ``isLockedOut``.
        case compare(bucket: String, BucketReclaim.Mode)
        case reportKeptMetadata
        case recordReclaim, lockOutMinIO
        case removeDirectories(bucket: String)
        case removeMetadata
    }

    /// What the run has found, up to and including the last action.
    struct Findings {
        var hasKept: Bool = false
        var hasPending: Bool = false
        /// The last action has found something to delete.
        var needsLockOut: Bool = false
    }

    private enum Step {
        case action(Action)
        case checkMetadata, endSurvey, beginCleanUp, endCleanUp
    }

    private let situation: Situation
    /// The next one is last.
    private var steps: [Step]
    private var last: Action?
    private(set) var isLockedOut: Bool = false

    init(_ situation: Situation) {
        self.situation = situation
        steps = Self.plan(situation).reversed()
    }

    private static func plan(_ situation: Situation) -> [Step] {
        if situation.lacksConsent, !situation.isDryRun { return [.action(.refuse(.noConsent))] }
        if situation.lacksDrive { return [.action(.refuse(.missingDrive))] }
        if situation.isCancelled { return [.action(.refuse(.cancelled))] }
        func compare(_ mode: BucketReclaim.Mode) -> [Step] {
            situation.buckets.map { .action(.compare(bucket: $0, mode)) } + [.checkMetadata]
        }
        // The first deletion ends the way back, so everything must be able to get a copy.
        let check: [Step] =
            situation.hasBegun || situation.isFinished ? [] : [.action(.checkRemainingCopies)]
        if situation.isDryRun { return check + compare(.dryRun) }
        let surveys = situation.isFinished && !situation.hasBegun && !situation.acceptsFailures
        let survey: [Step] = surveys ? compare(.survey) + [.endSurvey] : []
        return [.action(.finishRemovals)] + check + survey + compare(.delete) + [.beginCleanUp]
    }

    /// - Returns: `nil` at the end of the run.
    mutating func next(after findings: Findings) -> Action? {
        if last == .lockOutMinIO { isLockedOut = true }
        if findings.needsLockOut, let last { push([.action(last)], lockingOut: true) }
        last = nil
        while last == nil, let step = steps.popLast() { last = take(step, findings) }
        return last
    }

    private mutating func take(_ step: Step, _ findings: Findings) -> Action? {
        switch step {
        case .action(let action): return action
        case .checkMetadata:
            return situation.isFinished && situation.needsMetadata && !findings.hasKept
                ? .reportKeptMetadata : nil
        case .endSurvey:
            guard findings.hasKept else { return nil }
            steps = []
            return .refuse(.filesMustStay)
        case .beginCleanUp:
            guard situation.isFinished, !findings.hasKept, !findings.hasPending else { return nil }
            let removals = situation.buckets.map { Step.action(.removeDirectories(bucket: $0)) }
            push(removals + [.endCleanUp], lockingOut: !isLockedOut)
            return nil
        case .endCleanUp: return findings.hasKept ? nil : .removeMetadata
        }
    }

    private mutating func push(_ next: [Step], lockingOut: Bool) {
        let first: [Step] = lockingOut ? [.action(.recordReclaim), .action(.lockOutMinIO)] : []
        steps += (first + next).reversed()
    }
}
