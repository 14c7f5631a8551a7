import Core
import Foundation
import Logging
import Synchronization

/// The coordinators' addresses, kept on disk so that a node restarts after all its seeds are gone.
///
/// They count only while SEED_NODES is unchanged: a copy of the disk that is given other seeds must
/// not contact the original cluster. The file is only a hint; a missing or damaged one is ignored.
package final class KnownCoordinators: Sendable {
    private struct Content: Codable {
        let seeds: [String]
        let coordinators: [String]
    }

    private let path: String
    private let seeds: [String]
    private let logger: Logger
    private let addresses: Mutex<[String]>
    /// A slow disk must not delay the watch.
    private let thread = DiskThread(name: "coordinators", jobCountMax: 2)

    package init(path: String, seeds: [String], logger: Logger) {
        self.path = path
        self.seeds = seeds.sorted()
        self.logger = logger
        let content = FileManager.default.contents(atPath: path).flatMap {
            try? JSONDecoder().decode(Content.self, from: $0)
        }
        let kept = content?.seeds == seeds.sorted() ? content?.coordinators ?? [] : []
        addresses = Mutex(Array(kept.prefix(Limits.nodeCountMax)))
    }

    deinit { thread.stop() }

    package func adding(to found: [String]) -> [String] {
        found + addresses.withLock { $0 }.filter { !found.contains($0) }
    }

    package func record(_ coordinators: [String]) {
        guard !coordinators.isEmpty else { return }
        let isNew = addresses.withLock { known in
            defer { known = coordinators }
            return known != coordinators
        }
        // If the queue is full, a job that is still in it saves these.
        if isNew { _ = thread.offer { self.save() } }
    }

    private func save() {
        do {
            let content = Content(seeds: seeds, coordinators: addresses.withLock { $0 })
            try DurableFile.replace(path, with: Array(try JSONEncoder().encode(content)))
        } catch {
            logger.warning("cannot save the discovered peers", metadata: ["error": "\(error)"])
        }
    }
}
