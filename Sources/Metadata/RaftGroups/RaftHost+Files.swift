import Catalogue
import Core
import Foundation
import Logging
import RaftLog

/// Opens the Raft log and the groups' stores at start-up.
extension RaftHost {
    private typealias Store = Result<any CatalogueStore, any Error>

    /// - Parameter thread: Runs the blocking steps. It is stopped if opening fails.
    static func openFiles(
        _ configuration: Configuration, on thread: DiskThread, logger: Logger
    ) async throws -> (RaftLog, [OpenedGroup]) {
        do {
            let log: RaftLog = try await thread.run { try openLog(configuration) }
            let openers: [GroupOpener] = configuration.groups.sorted { $0.range < $1.range }.map {
                GroupOpener($0, of: configuration, log: log, logger: logger)
            }
            let stores: [Store] = try await openStores(openers)
            return try await thread.run {
                let opened: [OpenedGroup] = try zip(openers, stores).map { try $0.recover($1) }
                try begin(log, in: configuration.directory)
                return (log, opened)
            }
        } catch {
            thread.stop()
            throw error
        }
    }

    /// Blocks.
    ///
    /// - Throws: `logLost` if the groups have run here before, but the log lacks one of them.
    private static func openLog(_ configuration: Configuration) throws(RaftHostError) -> RaftLog {
        let snapshots = configuration.directory + "/snapshots"
        let logs = configuration.directory + "/raft-log"
        do {
            for path in [snapshots, logs] {
                try FileManager.default.createDirectory(
                    atPath: path, withIntermediateDirectories: true)
            }
            try DurableFile.syncDirectory(configuration.directory)
        } catch { throw .directory("\(configuration.directory): \(error)") }
        let log: RaftLog
        do {
            log = try RaftLog(
                disk: configuration.logDisk ?? FileDisk(directory: logs),
                segmentBytes: configuration.segmentBytes, seed: configuration.seed)
        } catch { throw .log(error) }
        if GroupsStartedMarker(directory: configuration.directory).exists,
            let lost = configuration.groups.map(\.range).filter({ log.group($0) == nil }).min()
        {
            throw .logLost(lost)
        }
        return log
    }

    /// Each store needs several syncs to open, so they open concurrently.
    private static func openStores(_ openers: [GroupOpener]) async throws -> [Store] {
        let threads: [DiskThread] = openers.prefix(RaftHostLimits.openingThreadsMax).map { _ in
            DiskThread(name: "raft-open", jobCountMax: openers.count)
        }
        defer { for thread in threads { thread.stop() } }
        return try await withThrowingTaskGroup(of: (Int, Store).self) { tasks in
            for (number, opener) in openers.enumerated() {
                let thread: DiskThread = threads[number % threads.count]
                tasks.addTask { try await thread.run { (number, Result(catching: opener.open)) } }
            }
            var stores: [(Int, Store)] = []
            for try await store in tasks { stores.append(store) }
            return stores.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    /// Makes all new groups durable with one sync, then records that they have started. Blocks.
    private static func begin(_ log: RaftLog, in directory: String) throws(RaftHostError) {
        do { try log.sync() } catch { throw .log(error) }
        do { try GroupsStartedMarker(directory: directory).write() } catch {
            throw .directory("\(error)")
        }
    }
}
