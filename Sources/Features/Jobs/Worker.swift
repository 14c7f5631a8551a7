/// A background task that lives as long as its gateway.
package protocol Worker: Sendable {
    /// Runs until cancelled, or returns if it will never have work. Any error other than
    /// cancellation stops the gateway.
    func run() async throws

    /// Called when a graceful shutdown begins, while ``run()`` can still reach the cluster.
    func stop() async
}

extension Worker {
    package func stop() async {}
}

extension [any Worker] {
    /// The first error cancels the other workers.
    package func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for worker in self { group.addTask { try await worker.run() } }
            while try await group.next() != nil {}
        }
    }

    package func stop() async {
        for worker in self { await worker.stop() }
    }
}
