import Core

/// Collects the errors of one round of attempts to reach the leader, for ``ClusterFollower``.
/// Decides when to log them: when they have changed, and not so often that they flood the log.
struct Troubles {
    private var current: Set<ContactProblem> = []
    /// The text that was last logged; `nil` if none was.
    private(set) var saidText: String?
    private var saidAt: MonotonicTime?

    /// The errors of the last complete round; before the first, the reason why no cluster is known
    /// yet.
    var problem: ContactProblem?
    var text: String? { problem?.text }

    mutating func add(_ trouble: ContactProblem) {
        if current.count < ClusterViewLimits.troublesMax { current.insert(trouble) }
    }

    /// - Returns: The text to log, if any.
    mutating func roundEnded(now: MonotonicTime, isQuiet: Bool = false) -> String? {
        problem =
            current.isEmpty
            ? "no coordinator is known; check discovery" : ContactProblem(joining: current)
        current = []
        if let saidAt, now.milliseconds - saidAt.milliseconds < ClusterViewLimits.saidPause {
            return nil
        }
        guard !isQuiet, text != saidText else { return nil }
        saidText = text
        saidAt = now
        return text
    }
}
