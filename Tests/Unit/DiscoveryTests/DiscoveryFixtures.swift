import Cloud
import Core
import Foundation
import Synchronization

@testable import Discovery

/// Returns scripted results in order, and repeats the last one.
final class ScriptedPlugin: DiscoveryPlugin {
    typealias Answer = Result<Discovered, DiscoveryError>

    let name: String
    let cost: DiscoveryCost
    private let answers: Mutex<[Answer]>
    private let finds = Mutex(0)

    init(_ answers: [Answer], name: String = "scripted", cost: DiscoveryCost = .free) {
        self.answers = Mutex(answers)
        self.name = name
        self.cost = cost
    }

    var findCount: Int { finds.withLock { $0 } }

    func find() async throws(DiscoveryError) -> Discovered {
        finds.withLock { $0 += 1 }
        let answer = answers.withLock { $0.count > 1 ? $0.removeFirst() : $0[0] }
        return try answer.get()
    }
}

extension ScriptedPlugin.Answer {
    static func peers(_ addresses: String..., isPartial: Bool = false) -> Self {
        var found = Discovered()
        found.peers = addresses.compactMap { HostPort($0) }.map { Peer(address: $0, source: "x") }
        found.isPartial = isPartial
        found.callCount = 1
        return .success(found)
    }

    static var down: Self { .failure(.unavailable("down")) }
}

/// Clocks that the test advances.
final class ManualClocks: Clocks {
    private let milliseconds = Mutex<Int64>(1_700_000_000_000)

    var wall: WallTime { WallTime(milliseconds: milliseconds.withLock { $0 }) }
    var monotonic: MonotonicTime {
        MonotonicTime(milliseconds: UInt64(milliseconds.withLock { $0 }))
    }

    func advance(_ duration: Duration) {
        milliseconds.withLock { $0 += Int64(duration.wholeMilliseconds) }
    }
}
