import ClusterView
import Core
import Foundation
import Logging
import Messages
import Synchronization

/// This node's on-disk copy of the cluster's wrapped (encrypted) key ring, which it cannot decrypt.
///
/// The copy protects against a restore of the catalogue. An older backup lacks the keys of later
/// rotations, and the secret that its ring was wrapped with may be gone. Heartbeats offer the
/// cluster any ring with keys that it lacks (decision 38).
final class KeyRingCopy: Sendable {
    private struct State {
        /// The cluster's ring; `nil` until it is known.
        var cluster: ProtoKeyRing?
        /// The cluster's ring merged with the previous copy: what the file should contain.
        var kept = ProtoKeyRing()
        var saved = ProtoKeyRing()
        /// A kept ring with keys that the cluster lacks.
        var missing: ProtoWrappedKeyRing?
        var isSaving = false
        var problem: String?
    }

    private let path: String
    private let state = Mutex(State())
    /// Saves run here, so that a slow disk does not delay updates of the cluster state.
    private let thread = DiskThread(name: "key-ring", jobCountMax: 2)

    init(directory: String, logger: Logger) {
        path = directory + "/" + KeyRingFile.name
        guard FileManager.default.fileExists(atPath: path) else { return }
        guard let ring = FileManager.default.contents(atPath: path).flatMap(KeyRingFile.decode)
        else {
            logger.warning(
                "the copy of the key ring is unreadable: writing a new one",
                metadata: ["path": "\(path)"])
            return
        }
        state.withLock {
            $0.kept = ring
            $0.saved = ring
        }
    }

    deinit { thread.stop() }

    /// Merges the cluster's ring into the copy. A state that names no cluster has not been received
    /// from the leader yet, and is ignored.
    func update(_ cluster: ClusterState) {
        guard cluster.cluster != nil else { return }
        let ring = cluster.keyRing
        state.withLock { state in
            guard state.cluster != ring else { return }
            state.cluster = ring
            state.kept = ring.replacing(state.kept)
            state.missing = state.kept.others.first(where: ring.lacksKeys)
        }
        saveIfNeeded()
    }

    /// Adds this copy's part to a heartbeat, and retries a write that has failed.
    func describe(in report: inout Heartbeats.Report) {
        saveIfNeeded()
        let (missing, problem) = state.withLock { ($0.missing, $0.problem) }
        report.missingKeyRing = missing
        if let problem { report.problems.append(problem) }
    }

    private func saveIfNeeded() {
        let due: ProtoKeyRing? = state.withLock { state in
            guard !state.isSaving, state.kept != state.saved else { return nil }
            state.isSaving = true
            return state.kept
        }
        guard let due, !thread.offer({ self.save(due) }) else { return }
        state.withLock { $0.isSaving = false }
    }

    private func save(_ ring: ProtoKeyRing) {
        do {
            try DurableFile.replace(path, with: try KeyRingFile.encode(ring))
            state.withLock {
                $0.isSaving = false
                $0.saved = ring
                $0.problem = nil
            }
            saveIfNeeded()
        } catch {
            let problem = "cannot write the copy of the key ring: \(error)"
            state.withLock {
                $0.isSaving = false
                $0.problem = problem
            }
        }
    }
}
