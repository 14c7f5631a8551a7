import ClusterView
import Core
import Foundation
import Messages

/// A simulated operator who creates, disables and deletes access keys. Every gateway must
/// eventually know each acknowledged change.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class AccessKeyWorkload: @unchecked Sendable {
    private static let pauseMilliseconds = 6_000
    private static let slotCount = 4

    private enum Status: String {
        case enabled, disabled, deleted
    }

    private let time: SimulatedTime
    private let clocks: SimulatedClocks
    private let operatorClient: OperatorClient
    private var known: [String: Status] = [:]
    /// The number of keys that each slot has had.
    private var generations = [Int](repeating: 0, count: slotCount)
    private var isStopped = false

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode]) {
        self.time = time
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: nodes)
    }

    func start() {
        Task {
            while !self.isStopped {
                let pause = Int.random(in: 1...Self.pauseMilliseconds, using: &self.time.random)
                try? await self.clocks.sleep(for: .milliseconds(pause))
                if !self.isStopped { await self.change() }
            }
        }
    }

    func stop() { isStopped = true }

    private func change() async {
        let slot = Int.random(in: 0..<Self.slotCount, using: &time.random)
        let key = "key-\(slot)-\(generations[slot])"
        let isDone = await change(key)
        // A change of unknown outcome may take effect late, so its key is never used again. Nor are
        // some deleted keys, since recreating one would hide a deletion that a gateway missed.
        let isLeftAlone = !isDone || known[key] == .deleted && .random(using: &time.random)
        if isLeftAlone { generations[slot] += 1 }
    }

    private func change(_ key: String) async -> Bool {
        switch known[key] ?? .deleted {
        case .deleted:
            return await record(key, .enabled) {
                $0.putAccessKey.key.id = key
                $0.putAccessKey.key.encryptedSecret = Data(repeating: 1, count: 60)
                $0.putAccessKey.key.isEnabled = true
            }
        case .enabled:
            return await record(key, .disabled) { $0.setAccessKeyEnabled.id = key }
        case .disabled where Bool.random(using: &time.random):
            return await record(key, .enabled) {
                $0.setAccessKeyEnabled.id = key
                $0.setAccessKeyEnabled.isEnabled = true
            }
        case .disabled: return await record(key, .deleted) { $0.deleteAccessKey.id = key }
        }
    }

    private func record(
        _ key: String, _ status: Status, _ fill: (inout ProtoSystemCommand) -> Void
    ) async -> Bool {
        known[key] = nil
        guard await operatorClient.propose(fill) == ProtoCatalogueFailure.none else { return false }
        known[key] = status
        return true
    }

    /// Describes a key that is wrong on a gateway in contact with the leader; `nil` if there is
    /// none.
    var difference: String? {
        for state in operatorClient.states {
            for (key, status) in known.sorted(by: { $0.key < $1.key }) {
                let seen = state.accessKeys[key].map { $0.isEnabled ? Status.enabled : .disabled }
                if seen ?? .deleted != status {
                    return "the access key \(key) is \(status), and a gateway takes it for "
                        + "\(seen ?? .deleted)"
                }
            }
        }
        return nil
    }
}
