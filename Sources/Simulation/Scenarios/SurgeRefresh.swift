import Core

/// How an instance refresh replaces all coordinators: it starts a batch under new names, waits
/// until every coordinator is ready, then stops as many old ones, oldest first.
package struct SurgeRefresh: Sendable, CustomStringConvertible {
    package enum Shutdown: String, Sendable, CaseIterable {
        case graceful = "SIGTERM"
        case kill = "kill -9"
        /// The machine is terminated: peers get no connection reset.
        case powerOff = "power-off"
    }

    package var batchSize: Int
    package var shutdown: Shutdown
    /// After each shutdown.
    package var pauseMilliseconds: UInt64

    package var description: String {
        "instance refresh: surge of \(batchSize), \(shutdown.rawValue) of each old coordinator, "
            + "\(pauseMilliseconds) ms apart"
    }
}

extension SurgeRefresh {
    init(using random: inout SeededRandom) {
        self.init(
            batchSize: .random(in: 1...3, using: &random),
            shutdown: Shutdown.allCases.randomElement(using: &random) ?? .kill,
            pauseMilliseconds: .random(using: &random) ? 0 : .random(in: 1...12_000, using: &random)
        )
    }
}
