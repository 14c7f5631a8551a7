import Core

/// Collects the errors of one round of attempts to reach the leader, for ``ClusterFollower``.
/// Decides when to log them: when they have changed, and not so often that they flood the log.
struct ContactErrorLog {
    private var current: Set<ContactProblem> = []
    /// The text that was last logged; `nil` if none was.
    private(set) var loggedText: String?
    private var loggedAt: MonotonicTime?

    /// The errors of the last complete round; before the first, the reason why no cluster is known
    /// yet.
    var problem: ContactProblem?
    var text: String? { problem?.text }

    mutating func add(_ error: ContactProblem) {
        if current.count < ClusterViewLimits.contactErrorsMax { current.insert(error) }
    }

    /// - Returns: The text to log, if any.
    mutating func roundEnded(now: MonotonicTime, isQuiet: Bool = false) -> String? {
        problem =
            current.isEmpty
            ? "no coordinator is known; check discovery" : ContactProblem(joining: current)
        current = []
        if let loggedAt,
            now.milliseconds - loggedAt.milliseconds < ClusterViewLimits.contactErrorLogMilliseconds
        {
            return nil
        }
        guard !isQuiet, text != loggedText else { return nil }
        loggedText = text
        loggedAt = now
        return text
    }
}
