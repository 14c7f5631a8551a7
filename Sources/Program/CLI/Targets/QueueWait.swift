import AdminAPI
import ArgumentParser
import Core

/// Follows queues with progress on standard error, and prints their last status.
struct QueueWait {
    let kind: DeliveryKind
    let queues: QueueSelection
    let timeout: DurationOption

    func run() async throws {
        let (status, blocker) = try await follow()
        if queues.options.json {
            try Terminal.printJSON(status)
        } else {
            Terminal.print(TargetText.status(status, of: kind))
        }
        if let blocker { throw CommandFailure(blocker) }
        if status.total.hasLosses { throw ExitCode(2) }
    }

    private func follow() async throws -> (DeliveryStatus, obstacle: String?) {
        let end = try ContinuousClock.now + timeout.value(of: "--timeout")
        var client = RetryingClient(client: try queues.options.client(), deadline: end)
        var line = ProgressLine()
        var backoff = Backoff(from: .milliseconds(50), to: .seconds(1), factor: 1.25)
        var mayVanish = false
        var timeLeft = TimeLeft()
        defer { Terminal.endProgress() }
        while true {
            var status = try await client.call(queues.selected(kind.routes.status))
            // An empty queue says nothing about a destination that was replaced.
            if status.total.isDrained, status.confirmation != nil {
                status = try await client.call(queues.selected(adminAPI.replicas.confirm))
            }
            // Success would tell a script that data has arrived which was never sent.
            if status.queues.isEmpty, !mayVanish {
                return (status, "there is nothing to wait for; check the bucket's configuration")
            }
            // Only the queues of deleted buckets disappear once they are delivered.
            mayVanish = status.queues.allSatisfy(\.isBucketDeleted)
            let unconfirmedReason = status.confirmation?.reason?.printable
            if status.total.isDrained, unconfirmedReason == nil || status.total.hasLosses {
                return (status, nil)
            }
            if status.confirmation?.state == .blocked { return (status, unconfirmedReason) }
            for target in status.targets
            where [.paused, .missing].contains(target.state) && !target.counts.isDrained {
                let remedy = "dstnode target \(target.state == .paused ? "resume" : "add")"
                return (
                    status, "target \(target.name) is \(target.state.rawValue); see `\(remedy)`"
                )
            }
            guard ContinuousClock.now < end else {
                let unchecked = unconfirmedReason.map { "a destination cannot be checked: \($0)" }
                return (
                    status, unchecked ?? "changes still wait after \(timeout); delivery continues"
                )
            }
            let failures = status.targets.compactMap { one in
                one.failure.map { "; \(one.name): \($0)" }
            }
            let unscanned: UInt64 = status.queues.reduce(0) {
                $0 + ($1.bucketVersions ?? 0) - min($1.bucketVersions ?? 0, $1.scannedVersions ?? 0)
            }
            line.show(
                TargetText.summary(of: status.total)
                    + (unscanned > 0 ? ", \(unscanned) versions to scan" : "")
                    + timeLeft.text(for: status.total.backlog + unscanned) + failures.joined()
                    + (unconfirmedReason.map { "; \($0)" } ?? ""))
            try await Task.sleep(for: backoff.next())
        }
    }
}
