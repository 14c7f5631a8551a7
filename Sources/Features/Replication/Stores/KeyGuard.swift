import Core
import ObjectStore
import Synchronization

/// Refuses a version that a store would merge with another key, or that would hide another key or
/// be hidden by one. It asks the store, which may hold keys that this site no longer has.
final class KeyGuard: Sendable {
    private struct Name: Hashable {
        let bucket: String
        let key: [UInt8]
    }

    private struct State {
        /// With their ancestors.
        var writing: [(name: Name, ancestors: [Name])] = []
        /// Ancestors that the store does not have, and until when that is trusted.
        var absent: [Name: ContinuousClock.Instant] = [:]
    }

    private let state = Mutex(State())

    /// No related key is written between the check and the end of `write`.
    func admit(
        _ version: OutgoingVersion, to bucket: StoreBucket, with keys: KeySpace,
        write: () async throws -> String
    ) async throws -> String {
        if let refusalReason = keys.refusalReason(for: version.key.bytes, size: version.head.size) {
            throw keys.refusal("the target would merge, hide or refuse a key with \(refusalReason)")
        }
        guard keys.hidesNestedKeys else { return try await write() }
        let name = Name(bucket: bucket.name, key: version.key.bytes)
        let ancestors = KeySpace.ancestors(of: name.key).map { Name(bucket: bucket.name, key: $0) }
        try await claim(name, ancestors)
        defer {
            state.withLock { state in
                if let index = state.writing.firstIndex(where: { $0.name == name }) {
                    state.writing.remove(at: index)
                }
            }
        }
        for ancestor in ancestors where try await has(ancestor, in: bucket) {
            throw keys.refusal("the target would hide it behind its key \(Self.text(ancestor.key))")
        }
        if let nested = try await bucket.firstKey(below: version.key) {
            throw keys.refusal("it would hide the key \(Self.text(nested)) at the target")
        }
        return try await write()
    }

    private func claim(_ name: Name, _ ancestors: [Name]) async throws {
        let end = ContinuousClock.now + ReplicationLimits.idle
        while true {
            let isClaimed: Bool = state.withLock { state in
                let isBusy = state.writing.contains {
                    ancestors.contains($0.name) || $0.ancestors.contains(name)
                }
                if isBusy { return false }
                state.writing.append((name, ancestors))
                state.absent[name] = nil
                return true
            }
            if isClaimed { return }
            guard ContinuousClock.now < end else {
                throw ReplicationError.failed("a key that conflicts with it is being sent")
            }
            try await Task.sleep(for: ReplicationLimits.turnPause)
        }
    }

    private func has(_ ancestor: Name, in bucket: StoreBucket) async throws -> Bool {
        if let end = state.withLock({ $0.absent[ancestor] }), end > .now { return false }
        guard try await bucket.list(try ObjectKey(ancestor.key), limit: 1).isEmpty else {
            return true
        }
        state.withLock {
            if $0.absent.count >= ReplicationLimits.folders { $0.absent.removeAll() }
            $0.absent[ancestor] = .now + ReplicationLimits.settingsAge
        }
        return false
    }

    /// Leaves space for the remedy.
    private static func text(_ key: [UInt8]) -> String {
        "'\(String(decoding: key.prefix(200), as: UTF8.self).printable)'"
    }
}
