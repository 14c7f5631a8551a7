import AdminAPI
import Core

/// Follows a change of the replication factor, and prints its progress.
struct ReplicationWait {
    let client: SignedClient
    /// Standard output is then reserved for the result.
    let isJSON: Bool

    /// Requests may fail for this long, as during an election or a restart of the gateway.
    private static let outageMax = Duration.seconds(60)

    /// - Returns: The last settings, which still have a change in progress after `timeout`.
    func run(from first: ClusterSettings, atMost timeout: Duration) async throws -> ClusterSettings
    {
        guard let target = first.replicationChange?.target else { return first }
        let end = ContinuousClock.now + timeout
        var settings = first
        var printed = [String]()
        var respondedAt = ContinuousClock.now
        while let change = settings.replicationChange {
            if ContinuousClock.now >= end { return settings }
            if change.lines != printed { for line in change.lines { printProgress(line) } }
            printed = change.lines
            try await Task.sleep(for: .seconds(1))
            do {
                settings = try await client.call(adminAPI.settings.show)
                respondedAt = .now
            } catch {
                guard ContinuousClock.now >= min(end, respondedAt + Self.outageMax) else {
                    continue
                }
                throw CommandFailure(
                    "the change is stored, but its progress is unknown; run this command again to "
                        + "wait: \(error)")
            }
        }
        let isLowering: Bool = first.replicationChange?.isLowering == true
        let factor: Int = settings.replicationFactor
        guard isLowering ? factor == target : factor >= target else {
            throw CommandFailure(
                "REPLICATION_FACTOR is \(factor): it was changed again, or the catalogue was "
                    + "restored to a state before the change. Run this command again")
        }
        printProgress(
            (isLowering
                ? "the factor is \(factor), and surplus copies are deleted in the background"
                : "every chunk has \(factor) copies")
                + ". Take a new backup: older ones restore the old factor")
        return settings
    }

    private func printProgress(_ line: String) {
        if isJSON { Terminal.printError(line.printable) } else { Terminal.print(line.printable) }
    }
}
