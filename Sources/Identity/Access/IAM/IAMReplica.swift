import IAM
import S3
import Synchronization

/// This gateway's copy of all IAM entities. The watch reports their revision, and the copy catches
/// up before it is used.
final class IAMReplica: Sendable {
    private struct State {
        var watched = DocumentVersion(timeline: 0, revision: 0)
        var directory = IAMDirectory()
        var fetch: Task<S3Error?, Never>?

        var current: IAMDirectory? { directory.version >= watched ? directory : nil }
    }

    private let loader: DocumentLoader
    private let state = Mutex(State())

    init(loader: DocumentLoader) { self.loader = loader }

    /// Starts to catch up at once, so that the copy is current if the coordinators become
    /// unreachable.
    func watch(_ version: DocumentVersion) {
        state.withLock { state in
            state.watched = version
            guard state.current == nil else { return }
            if version.revision == 0 {
                state.directory = IAMDirectory(timeline: version.timeline)
            } else {
                _ = fetch(&state)
            }
        }
    }

    /// Without I/O; `nil` if the copy is behind the watch.
    var current: IAMDirectory? { state.withLock { $0.current } }

    /// The directory at the revision that the watch reports, or a later one.
    func directory() async throws(S3Error) -> IAMDirectory {
        var (directory, wanted) = state.withLock { ($0.directory, $0.watched) }
        // A fetch in flight may have been answered before that revision. The second cannot be.
        for _ in 0..<2 where directory.version < wanted {
            if let error = await state.withLock({ fetch(&$0) }).value { throw error }
            directory = state.withLock { $0.directory }
        }
        guard directory.version >= wanted else { throw .catalogueBehind }
        return directory
    }

    /// A task of its own, so that a client that disconnects does not fail the others.
    private func fetch(_ state: inout State) -> Task<S3Error?, Never> {
        let base = state.directory
        let watched = state.watched
        let task = state.fetch ?? Task { await self.catchUp(from: base, to: watched) }
        state.fetch = task
        return task
    }

    private func catchUp(from base: IAMDirectory, to watched: DocumentVersion) async -> S3Error? {
        var (loaded, failure): (IAMDirectory, S3Error?) = (base, nil)
        do { loaded = try await loader.directory(after: base) } catch { failure = error }
        state.withLock { [loaded] state in
            state.fetch = nil
            if loaded.version > state.directory.version { state.directory = loaded }
            if state.watched > watched, state.current == nil { _ = fetch(&state) }
        }
        return failure
    }
}

extension IAMDirectory {
    var version: DocumentVersion { DocumentVersion(timeline: timeline, revision: revision) }
}
