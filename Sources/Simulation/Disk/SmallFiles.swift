import Core
import Foundation
import Synchronization

/// Simulates power cuts for the files that ``DurableFile`` replaces: identities, formation records
/// and credentials. A name is durable once its directory is synced, and bytes once their file is.
///
/// There is one per process, like ``SimulatedFiles``. Thread safe.
package enum SmallFiles {
    /// A rename onto `path` whose directory has not been synced.
    private struct Replacement {
        let path: String
        /// The previous content; `nil` if there was no file.
        let former: [UInt8]?
        let isWhole: Bool
    }

    private struct State {
        /// Written and not synced.
        var unsynced: Set<String> = []
        /// In the order in which they were made.
        var replacements: [Replacement] = []
        /// Files whose name is durable, but whose bytes are not.
        var torn: Set<String> = []
    }

    private static let state = Mutex(State())

    /// Starts tracking every file that the process replaces.
    package static func install() {
        DurableFile.observer.set { record($0) }
    }

    private static func record(_ step: DurableFile.Step) {
        switch step {
        case .wrote(let path): state.withLock { _ = $0.unsynced.insert(path) }
        case .synced(let path):
            state.withLock { state in
                state.unsynced.remove(path)
                for done in state.replacements where directory(of: done.path) == path {
                    if !done.isWhole { state.torn.insert(done.path) }
                }
                state.replacements.removeAll { directory(of: $0.path) == path }
            }
        case .rewritten(let path): SimulatedFiles.confirmed(path: path)
        case .renames(let source, let target):
            let former = FileManager.default.contents(atPath: target).map(Array.init)
            state.withLock { state in
                let isWhole = state.unsynced.remove(source) == nil
                state.torn.remove(target)
                state.replacements.append(
                    Replacement(path: target, former: former, isWhole: isWhole))
            }
        }
    }

    private static func directory(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
    }

    /// Applies a power cut to `copy`, a full copy of `directory`: it undoes the latest unsynced
    /// replacements, and keeps only a prefix of unsynced bytes. The same random state gives the
    /// same result. `directory` is no longer tracked afterwards.
    static func cut(
        _ directory: String, to copy: String, using random: inout SeededRandom
    ) throws(PowerCutError) {
        let (replacements, torn) = state.withLock { state in
            defer { forget(directory, in: &state) }
            return (
                state.replacements.filter { isBelow($0.path, directory) },
                state.torn.filter { isBelow($0, directory) }.sorted()
            )
        }
        guard !replacements.isEmpty || !torn.isEmpty else { return }
        func place(_ path: String) -> String { copy + path.dropFirst(directory.count) }
        let kept = Int.random(in: 0...replacements.count, using: &random)
        for lost in replacements[kept...].reversed() { try put(lost.former, at: place(lost.path)) }
        let lostPaths = Set(replacements[kept...].map(\.path))
        let halves = replacements[..<kept].filter { !$0.isWhole }.map(\.path) + torn
        for path in halves where !lostPaths.contains(path) {
            let bytes = FileManager.default.contents(atPath: place(path)).map(Array.init) ?? []
            let count = Int.random(in: 0...bytes.count, using: &random)
            try put(Array(bytes.prefix(count)), at: place(path))
        }
    }

    private static func put(_ bytes: [UInt8]?, at path: String) throws(PowerCutError) {
        guard let bytes else {
            guard unlink(path) == 0 || errno == ENOENT else { throw PowerCutError("unlink", path) }
            return
        }
        guard FileManager.default.createFile(atPath: path, contents: Data(bytes)) else {
            throw PowerCutError("write", path)
        }
    }

    /// Moves the tracking to `copy`, which has all writes of a killed process, so that a later
    /// power cut can still lose the unsynced ones.
    static func moveTracking(_ directory: String, to copy: String) {
        func place(_ path: String) -> String {
            isBelow(path, directory) ? copy + path.dropFirst(directory.count) : path
        }
        state.withLock { state in
            state.unsynced = Set(state.unsynced.map(place))
            state.torn = Set(state.torn.map(place))
            state.replacements = state.replacements.map {
                Replacement(path: place($0.path), former: $0.former, isWhole: $0.isWhole)
            }
        }
    }

    /// Stops tracking the files below `directory`.
    static func forget(_ directory: String) {
        state.withLock { forget(directory, in: &$0) }
    }

    private static func forget(_ directory: String, in state: inout State) {
        state.unsynced = state.unsynced.filter { !isBelow($0, directory) }
        state.torn = state.torn.filter { !isBelow($0, directory) }
        state.replacements.removeAll { isBelow($0.path, directory) }
    }

    private static func isBelow(_ path: String, _ directory: String) -> Bool {
        DiskState.isPath(path, below: directory)
    }
}
