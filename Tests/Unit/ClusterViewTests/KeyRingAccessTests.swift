import Core
import Messages
import Testing

@testable import ClusterView

struct KeyRingAccessTests {
    private let own = Digest.of([0], .sha256)
    private let first = Digest.of([1], .sha256)
    private let second = Digest.of([2], .sha256)
    private let version1 = TransitCiphertext(key: "ring", text: "vault:v1:a")
    private let version2 = TransitCiphertext(key: "ring", text: "vault:v2:b")
    private let now = WallTime(milliseconds: 1)

    @Test func `without Vault's value, ENCRYPTION_KEY neither creates nor takes over a ring`()
        throws
    {
        let access = KeyRingAccess(values: [own], ringKey: "ring")
        #expect(access.view(of: ProtoKeyRing()).created(random: .system) == nil)
        let ring = try #require(KeyRingView(ProtoKeyRing(), values: [own]).created(random: .system))
        let view = access.view(of: ring)
        #expect(view.isDecrypted && view.firstID == nil && !view.isRetired)
        #expect(view.retired(at: now, random: .system) == nil)
    }

    @Test func `a new version replaces the value, and a gateway that lags cannot undo that`() throws
    {
        var lagging = KeyRingAccess(values: [], ringKey: "ring")
        lagging.add(first, of: version1, in: ProtoKeyRing())
        let before = try #require(
            lagging.view(of: ProtoKeyRing(), first: version1).created(random: .system))
        var leading = lagging
        leading.add(second, of: version2, in: before)
        let during = try #require(
            leading.view(of: before, first: version2).extended(random: .system))
        #expect(lagging.undecrypted(in: during) == [version2])
        #expect(lagging.view(of: during).isDecrypted)
        #expect(lagging.view(of: during).retired(at: now, random: .system) == nil)

        let after = try #require(leading.view(of: during).retired(at: now, random: .system))
        #expect(after.current.transitCiphertexts == [version2])
        #expect(!KeyRingView(after, values: [first]).isDecrypted)
        #expect(leading.view(of: after).keys.dropLast() == lagging.view(of: before).keys[...])
        #expect(KeyRingAccess(values: [], ringKey: "other").undecrypted(in: after).isEmpty)
    }
}
