/// Decides whether a history is linearizable, key by key, listings included.
///
/// After Wing and Gong (*Testing and Verifying Concurrent Objects*, 1993) with the "just in time"
/// order of Lowe (*Testing for Linearizability*, 2017), each key by itself (Herlihy and Wing,
/// *Linearizability*, 1990). A page of a listing is one read of each key in its span. All keys are
/// absent at first. It shares no code with what it judges.
///
/// ```
/// ClientHistory ── split ──▶ KeyHistory ──▶ KeySearchInput ──▶ LinearizabilitySearch ──▶ Violation
///                  by key                   numbers       all that may have happened
/// ```
///
/// Writes of unknown outcome would make this exponential, since each may happen at any time or
/// never. Three optimizations limit that: see ``KeySearchInput``, ``UsedWrites`` and
/// ``LinearizabilitySearch``.
package struct LinearizabilityChecker: Sendable {
    /// The search exceeded its limit and has no verdict, because the history has too many
    /// concurrent operations on one key. The caller should generate another history.
    package struct TooHard: Error, Equatable, CustomStringConvertible {
        package let key: String
        package let configurationCount: Int
        /// How many operations were running at the time.
        package let pendingCount: Int

        package var description: String {
            "key \(key): too hard, after \(configurationCount) configurations, "
                + "with \(pendingCount) operations at once"
        }
    }

    /// The maximum configurations to explore for each key, which is seconds of work. A few for each
    /// response are usual; a dozen clients that keep writing one key take a few hundred. At most
    /// 128 operations may run at once on a key.
    package let configurationsMax: Int

    package init(configurationsMax: Int = 16_000_000) {
        precondition(configurationsMax > 0)
        self.configurationsMax = configurationsMax
    }

    /// Each value must be written once; failed writes aside, two of one value are a mistake of the
    /// caller.
    ///
    /// - Returns: All violations, at most one for each key, in order of the keys.
    /// - Throws: If nothing is wrong so far, but some key was too hard. A violation elsewhere is
    ///   certain all the same, and is returned.
    /// - Complexity: O(n log n) for n operations, where few run at once on one key.
    package func check(_ history: ClientHistory) throws(TooHard) -> [LinearizabilityViolation] {
        var violations: [LinearizabilityViolation] = []
        var tooHard: TooHard?
        for key in KeyHistory.split(history) {
            do throws(TooHard) {
                guard let failure = try firstFailure(of: key) else { continue }
                violations.append(
                    LinearizabilityViolation(
                        key: key.key, number: failure.operation, states: failure.states,
                        in: history))
            } catch {
                tooHard = tooHard ?? error
            }
        }
        if violations.isEmpty, let tooHard { throw tooHard }
        return violations
    }

    private func firstFailure(
        of key: KeyHistory
    ) throws(TooHard) -> LinearizabilitySearch.Failure? {
        let failure = try search(key, forMessage: false)
        if failure == nil { return nil }
        // Search again for a better message. If that is too hard, keep the first result.
        do throws(TooHard) {
            return try search(key, forMessage: true) ?? failure
        } catch {
            return failure
        }
    }

    private func search(
        _ key: KeyHistory, forMessage: Bool
    ) throws(TooHard) -> LinearizabilitySearch.Failure? {
        var search = LinearizabilitySearch(
            KeySearchInput(key, mergesUnseen: !forMessage), looksAhead: !forMessage,
            configurationsMax: configurationsMax)
        return try search.run()
    }
}
