import S3
import Synchronization

/// Identifies one state of a subject's documents. Revisions of different timelines are unrelated:
/// after a restore, the later timeline is the newer state, whatever its revision.
struct DocumentVersion: Comparable, Sendable {
    var timeline: UInt64
    var revision: UInt64

    static func < (left: Self, right: Self) -> Bool {
        (left.timeline, left.revision) < (right.timeline, right.revision)
    }
}

/// Caches parsed documents by subject (a bucket or an access key), within a byte limit and with one
/// fetch in flight per subject. Failures are not cached.
final class DocumentCache<Subject: Hashable & Sendable, Value: Sendable>: Sendable {
    struct Loaded: Sendable {
        let value: Value
        let version: DocumentVersion
        /// An estimate of its memory.
        let bytes: Int
    }

    /// `nil`: the subject does not exist.
    private typealias Outcome = Result<Loaded?, S3Error>

    private enum Lookup {
        case cached(Value)
        case fetching(Task<Outcome, Never>)
    }

    private struct Entry {
        let loaded: Loaded
        var lastUse: UInt64
    }

    private struct State {
        var entries: [Subject: Entry] = [:]
        var fetches: [Subject: Task<Outcome, Never>] = [:]
        var bytes = 0
        var uses: UInt64 = 0
    }

    private let bytesMax: Int
    private let fetch: @Sendable (Subject) async throws(S3Error) -> Loaded?
    private let state = Mutex(State())

    /// - Parameter fetch: Reads the current documents, within a deadline of its own.
    init(bytesMax: Int, fetch: @escaping @Sendable (Subject) async throws(S3Error) -> Loaded?) {
        self.bytesMax = bytesMax
        self.fetch = fetch
    }

    /// The documents as of `version` or later; `nil` if the subject no longer exists.
    func value(
        of subject: Subject, atLeast version: DocumentVersion
    ) async throws(S3Error) -> Value? {
        // A fetch that is in flight may have been answered before `version` was committed. The
        // second one begins after this call.
        for _ in 0..<2 {
            switch lookUp(subject, atLeast: version) {
            case .cached(let value): return value
            case .fetching(let task):
                guard let loaded = try await task.value.get() else { return nil }
                if loaded.version >= version { return loaded.value }
            }
        }
        throw .catalogueBehind
    }

    /// The cached documents, however old their version is.
    func cachedValue(of subject: Subject) -> Value? {
        state.withLock { $0.entries[subject]?.loaded.value }
    }

    private func lookUp(_ subject: Subject, atLeast version: DocumentVersion) -> Lookup {
        state.withLock { state in
            if let index = state.entries.index(forKey: subject),
                state.entries.values[index].loaded.version >= version
            {
                state.uses += 1
                state.entries.values[index].lastUse = state.uses
                return .cached(state.entries.values[index].loaded.value)
            }
            // A task of its own, so that a client that disconnects does not fail the others.
            let task = state.fetches[subject] ?? Task { await self.load(subject) }
            state.fetches[subject] = task
            return .fetching(task)
        }
    }

    private func load(_ subject: Subject) async -> Outcome {
        let outcome: Outcome
        do { outcome = .success(try await fetch(subject)) } catch { outcome = .failure(error) }
        state.withLock { state in
            state.fetches[subject] = nil
            guard case .success(let loaded) = outcome else { return }
            state.bytes -= state.entries.removeValue(forKey: subject)?.loaded.bytes ?? 0
            guard let loaded else { return }
            state.uses += 1
            state.entries[subject] = Entry(loaded: loaded, lastUse: state.uses)
            state.bytes += loaded.bytes
            if state.bytes > bytesMax { evict(from: &state) }
        }
        return outcome
    }

    /// Evicts the least recently used entries, down to three quarters of the limit so that sorting
    /// is rare.
    private func evict(from state: inout State) {
        for (subject, entry) in state.entries.sorted(by: { $0.value.lastUse < $1.value.lastUse }) {
            guard state.bytes > bytesMax / 4 * 3 else { return }
            state.entries[subject] = nil
            state.bytes -= entry.loaded.bytes
        }
    }
}

extension S3Error {
    static let catalogueBehind = S3Error(
        .serviceUnavailable,
        "The catalogue is older than this gateway's view of it. Retry the request.")
}
