import Cloud
import Core
import Foundation
import Logging
import Synchronization

/// The addresses at which coordinators may be: the union of the last results of all *sources*
/// (discovery plugins). The list is saved to disk, so that a node can rejoin while its sources are
/// unavailable.
///
/// Callers may call ``find()`` as often as they like; each source is queried only when its
/// ``DiscoverySchedule`` allows. The file is a JSON list of `host:port`. It is only a hint, so a
/// missing or corrupt file counts as empty.
package final class Candidates: Sendable {
    /// The most addresses that are kept and tried.
    package static let countMax = DiscoveryLimits.candidatesMax

    private struct State {
        var sources: [CandidateSource]
        /// The list as it was last read from or written to disk.
        var saved: [String]
    }

    private let plugins: [any DiscoveryPlugin]
    private let path: String?
    private let logger: Logger
    private let clocks: any Clocks
    private let randomFraction: @Sendable () -> Double
    private let state: Mutex<State>

    /// - Parameters:
    ///   - plugins: At most ``DiscoveryLimits/sourcesMax``.
    ///   - path: The file, whose directory must exist. With `nil`, nothing is saved.
    ///   - randomFraction: Returns a random number in `0..<1`, for jitter.
    package init(
        plugins: [any DiscoveryPlugin], path: String?, logger: Logger,
        clocks: any Clocks = SystemClocks(),
        randomFraction: @escaping @Sendable () -> Double = { Double.random(in: 0..<1) }
    ) {
        precondition(plugins.count <= DiscoveryLimits.sourcesMax)
        self.plugins = plugins
        self.path = path
        self.logger = logger
        self.clocks = clocks
        self.randomFraction = randomFraction
        state = Mutex(
            State(
                sources: plugins.map { CandidateSource(name: $0.name, cost: $0.cost) },
                saved: path.map(Self.read) ?? []))
    }

    /// Queries the sources that are due, concurrently, and returns the latest candidates of all
    /// sources. It does not wait for a source that another caller is querying.
    package func find() async -> [String] { await find(isAwaited: true) }

    private func find(isAwaited: Bool) async -> [String] {
        let now = clocks.monotonic
        let due = state.withLock { state in
            state.sources.indices.filter {
                state.sources[$0].begin(now, isAwaited: isAwaited)
            }
        }
        await withDiscardingTaskGroup { group in
            for index in due { group.addTask { await self.query(index) } }
        }
        let (found, isNew) = state.withLock { Self.update(&$0) }
        if isNew { save(found) }
        return found
    }

    /// Refreshes the list and the report in the background, until cancelled.
    package func run() async {
        while !Task.isCancelled {
            let pause =
                DiscoveryLimits.settledPause * (1 + DiscoveryLimits.jitter * randomFraction())
            // The sleep fails only on cancellation.
            guard (try? await Task.sleep(for: pause)) != nil else { return }
            _ = await find(isAwaited: false)
        }
    }

    private func query(_ index: Int) async {
        let outcome = await CombinedDiscovery.query(plugins[index])
        let now = clocks.monotonic
        let wall = clocks.wall
        let randomFraction = randomFraction()
        let events = state.withLock { state in
            state.sources[index].end(outcome, now: now, wall: wall, randomFraction: randomFraction)
        }
        for event in events { log(event, outcome.name) }
    }

    /// Recomputes the list. The saved addresses stay in it until every source has returned a peer
    /// in this process. `isNew` means that the list has changed and must be saved.
    private static func update(_ state: inout State) -> (found: [String], isNew: Bool) {
        var found = Set(state.sources.flatMap(\.candidates))
        if !state.sources.allSatisfy(\.hasFoundPeers) { found.formUnion(state.saved) }
        let list = Array(found.sorted().prefix(countMax))
        let isNew = list != state.saved
        state.saved = list
        return (list, isNew)
    }

    private func log(_ event: CandidateSource.Event, _ source: String) {
        switch event {
        case .failed(let reason):
            logger.warning(
                "discovery failed; using the last known peers",
                metadata: ["source": "\(source)", "error": "\(reason)"])
        case .recovered: logger.info("discovery recovered", metadata: ["source": "\(source)"])
        case .noPeers(let leftOut):
            let seen = leftOut.prefix(3).map { "\($0.what): \($0.reason)" }
            logger.warning(
                "discovery found no peers",
                metadata: [
                    "source": "\(source)", "left.out": "\(seen.joined(separator: "; "))",
                ])
        case .found(let count, let isPartial):
            logger.info(
                "discovery found peers",
                metadata: [
                    "source": "\(source)", "count": "\(count)", "partial": "\(isPartial)",
                ])
        }
    }

    /// The last result of every source.
    package var report: DiscoveryReport {
        DiscoveryReport(sources: state.withLock { $0.sources.map(\.report) })
    }

    private func save(_ found: [String]) {
        guard let path else { return }
        do {
            try DurableFile.replace(path, with: Array(try JSONEncoder().encode(found)))
        } catch {
            // Not fatal: the next start queries the sources anyway.
            logger.warning("cannot save the discovered peers", metadata: ["error": "\(error)"])
        }
    }

    private static func read(_ path: String) -> [String] {
        guard let bytes = try? Data(contentsOf: URL(fileURLWithPath: path)),
            let found = try? JSONDecoder().decode([String].self, from: bytes)
        else { return [] }
        return Array(found.prefix(countMax))
    }
}
