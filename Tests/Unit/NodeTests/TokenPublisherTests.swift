import Core
import Logging
import Synchronization
import Testing

@testable import NodeAssembly

/// The catalogue, the secret and the time.
private final class Fixture: TokenRegistry, TokenStore, Clocks {
    struct State {
        var now: UInt64 = 0
        var expiries: [String: WallTime] = [:]
        var text: String?
        var isReadable = true
        var isWritable = true
    }

    static let lifetime: UInt64 = 1_000_000
    let state = Mutex(State())
    let description = "the secret"
    let leadsSystemRange = true

    var wall: WallTime { WallTime(milliseconds: Int64(monotonic.milliseconds)) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: state.withLock { $0.now }) }
    var text: String? { state.withLock { $0.text } }
    var tokenCount: Int { state.withLock { $0.expiries.count } }

    func expiry(of token: JoinToken) -> WallTime? { state.withLock { $0.expiries[token.text] } }

    func createJoinToken(for role: NodeRole, expiry: WallTime) -> JoinToken {
        var random = SystemRandomNumberGenerator()
        let token = JoinToken(
            role: role, fingerprint: String(repeating: "a", count: 64), using: &random)
        state.withLock { $0.expiries[token.text] = expiry }
        return token
    }

    func read() throws -> String? {
        guard state.withLock({ $0.isReadable }) else { throw TokenStoreError(description: "read") }
        return text
    }

    func write(_ token: JoinToken) throws {
        guard state.withLock({ $0.isWritable }) else { throw TokenStoreError(description: "write") }
        state.withLock { $0.text = token.text }
    }

    /// - Returns: Whether the round succeeded.
    func round(_ memory: inout TokenPublisher.Memory) async -> Bool {
        let publisher = TokenPublisher(
            role: .storage, store: self, lifetime: .milliseconds(Self.lifetime), clocks: self,
            logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
        return (try? await publisher.reconcile(self, &memory)) != nil
    }

    func roundOfNewLeader() async -> Bool {
        var memory = TokenPublisher.Memory()
        return await round(&memory)
    }
}

struct TokenPublisherTests {
    private let fixture = Fixture()

    @Test func `a new leader keeps the token until half of its lifetime is over`() async {
        #expect(await fixture.roundOfNewLeader())
        let first = fixture.text
        fixture.state.withLock { $0.now = Fixture.lifetime / 2 - 1 }
        #expect(await fixture.roundOfNewLeader())
        #expect(first != nil && fixture.text == first)
        fixture.state.withLock { $0.now += 1 }
        #expect(await fixture.roundOfNewLeader())
        #expect(fixture.text != first && fixture.tokenCount == 2)
    }

    @Test func `a token that a restored catalogue lacks is replaced`() async {
        var memory = TokenPublisher.Memory()
        #expect(await fixture.round(&memory))
        let first = fixture.text
        fixture.state.withLock { $0.expiries = [:] }
        #expect(await fixture.round(&memory))
        #expect(fixture.text != first && fixture.tokenCount == 1)
    }

    @Test func `failed writes and an overwritten secret create no further tokens`() async {
        var memory = TokenPublisher.Memory()
        fixture.state.withLock { $0.isWritable = false }
        for _ in 0..<3 { #expect(await !fixture.round(&memory)) }
        fixture.state.withLock { $0.isWritable = true }
        #expect(await fixture.round(&memory))
        let first = fixture.text
        fixture.state.withLock { ($0.text, $0.now) = ("pending", TokenPublisher.readMilliseconds) }
        #expect(await fixture.round(&memory))
        #expect(fixture.text == first && fixture.tokenCount == 1)
    }

    @Test func `a secret that is unreadable or holds a key is not written`() async {
        fixture.state.withLock { $0.isReadable = false }
        #expect(await !fixture.roundOfNewLeader())
        let key = String(repeating: "1f", count: 32)
        fixture.state.withLock { ($0.text, $0.isReadable) = ("\(key),\(key)", true) }
        #expect(await !fixture.roundOfNewLeader())
        #expect(fixture.text == "\(key),\(key)" && fixture.tokenCount == 0)
    }
}
