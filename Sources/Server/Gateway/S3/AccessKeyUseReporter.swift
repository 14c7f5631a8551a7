import AdminServer
import Access
import Core
import Messages
import Synchronization

/// Writes the last use of access keys to the catalogue, in batches and off the request path.
final class AccessKeyUseReporter: Sendable {
    private static let pause = Duration.seconds(2)
    /// A key in constant use is written this often.
    private static let precisionMilliseconds: Int64 = 60_000
    private static let usesPerCommandMax = 1_000

    private let keys: AccessKeys
    private let context: AdminContext
    /// By key: the use that was written, and when.
    private let reported = Mutex<[String: (use: Int64, at: Int64)]>([:])

    init(keys: AccessKeys, context: AdminContext) {
        self.keys = keys
        self.context = context
    }

    /// Runs until cancelled.
    func run() async throws {
        while true {
            try await context.clocks.tick(every: Self.pause)
            await report(notWithin: Self.precisionMilliseconds)
        }
    }

    /// At shutdown. Best effort: it must not delay the exit for long.
    func flush() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.report(notWithin: 0) }
            group.addTask { try? await self.context.clocks.sleep(for: .seconds(1)) }
            await group.next()
            group.cancelAll()
        }
    }

    private func report(notWithin interval: Int64) async {
        guard context.follower.isFresh else { return }
        let uses = keys.lastUses
        let now = Int64(context.clocks.monotonic.milliseconds)
        let due = reported.withLock { reported in
            reported = reported.filter { uses[$0.key] != nil }
            return uses.filter { id, use in
                reported[id].map { $0.use != use && now - $0.at >= interval } ?? true
            }.prefix(Self.usesPerCommandMax)
        }
        guard !due.isEmpty else { return }
        var command = ProtoAccessKeyUses()
        command.uses = due.map { id, use in .with { ($0.id, $0.timeMs) = (id, use) } }
        do {
            try await context.system.propose(.recordAccessKeyUses(command))
            reported.withLock { for (id, use) in due { $0[id] = (use, now) } }
        } catch {
            context.logger.info(
                "cannot record the last use of access keys", metadata: ["error": "\(error)"])
        }
    }
}
