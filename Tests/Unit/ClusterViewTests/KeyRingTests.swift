import Core
import Messages
import Testing

@testable import ClusterView

extension KeyRingView {
    init(_ ring: ProtoKeyRing, values: [[UInt8]]) {
        self = KeyRingAccess(values: values).view(of: ring)
    }
}

struct KeyRingTests {
    private let a = Self.value(1)
    private let b = Self.value(2)
    private let c = Self.value(3)
    private let now = WallTime(milliseconds: 1_000)

    private static func value(_ number: Int) -> [UInt8] {
        Digest.of(UInt64(number).bigEndianBytes, .sha256)
    }

    /// What a gateway with these values does, once all others list the same value first.
    private func settled(_ ring: ProtoKeyRing, _ values: [UInt8]...) -> ProtoKeyRing {
        var view = KeyRingView(ring, values: values)
        for _ in 0..<8 {
            let isDue = view.isDecrypted && !view.isRetired
            let next =
                !view.exists
                ? view.created(random: .system)
                : view.extended(random: .system) ?? view.activated(random: .system)
                    ?? (isDue ? view.retired(at: now, random: .system) : nil)
            guard let next else { return view.ring }
            #expect(next.generation == view.ring.generation + 1)
            view = KeyRingView(next, values: values)
        }
        Issue.record("the ring does not settle")
        return view.ring
    }

    private func keys(_ ring: ProtoKeyRing, _ values: [UInt8]...) -> Set<[UInt8]> {
        Set(KeyRingView(ring, values: values).keys)
    }

    @Test func `after a rotation only the new value decrypts, and it has every earlier key`() {
        let first = settled(ProtoKeyRing(), a)
        let second = settled(first, b, a)
        #expect(keys(second, a).isEmpty)
        #expect(keys(second, b).isStrictSuperset(of: keys(first, a).union([a])))
        #expect(!first.current.keyIds.contains(second.current.activeKey))
        #expect(KeyRingView(second, values: [b, a, c]).removableValues == [KeyID.of(a)])
    }

    @Test func `a leaked value reveals neither the new value nor the new key`() throws {
        let first = settled(ProtoKeyRing(), a)
        let during = try #require(KeyRingView(first, values: [b, a]).extended(random: .system))
        var after = settled(during, b, a)
        for ring in [first, during] {
            #expect(KeyRingView(ring, values: [a, b]).extended(random: .system) == nil)
        }
        #expect(keys(during, a) == keys(during, b))
        #expect(!keys(during, a).contains(b))
        #expect(!keys(during, a).map(KeyID.of).contains(after.current.activeKey))
        after.current.slots = during.current.slots
        #expect(keys(after, a).isEmpty)
    }

    @Test func `a new key is not active before the ring that has it was loaded`() throws {
        let first = settled(ProtoKeyRing(), a)
        let view = KeyRingView(first, values: [b, a])
        let retired = try #require(view.retired(at: now, random: .system))
        #expect(retired.current.activeKey == first.current.activeKey)
        #expect(retired.current.nextKey != 0)
    }

    @Test func `an altered ring does not decrypt`() {
        let ring = settled(settled(ProtoKeyRing(), a), b, a)
        var (older, renamed) = (ring, ring)
        older.current.activeKey = KeyID.of(a)
        renamed.current.keyIds[0] ^= 1
        #expect(keys(older, b).isEmpty && keys(renamed, b).isEmpty)
    }

    @Test func `a full ring can still be rotated`() throws {
        var full = UnwrappedKeyRing(random: .system)
        full.addSlot(for: SlotValue(bytes: a), random: .system)
        full.add((0..<KeyRingLimits.keysMax).map { Self.value(100 + $0) })
        full.activeKey = KeyID.of(full.keys[0])
        let ring = ProtoKeyRing.with {
            ($0.generation, $0.current) = (1, full.wrapped(random: .system))
        }
        let rotated = settled(ring, b, a)
        #expect(keys(rotated, b) == Set(full.keys) && keys(rotated, a).isEmpty)
        #expect(KeyRingView(rotated, values: [b, a]).removableValues == [KeyID.of(a)])
    }

    @Test func `values are retired only when no serving gateway needs them`() throws {
        let view = KeyRingView(settled(ProtoKeyRing(), a), values: [b, a])
        let ring = try #require(view.extended(random: .system))
        let (old, new, wrong) = (KeyID.of(a), KeyID.of(b), KeyID.of(c))
        #expect(ring.mayRetireAll(except: new, gateways: [[new, old], [new], [wrong]]))
        for other in [[old], [old, new], [wrong, old], [], nil] as [[UInt64]?] {
            #expect(!ring.mayRetireAll(except: new, gateways: [[new, old], other]))
        }
    }

    @Test func `a ring that was replaced is merged when its value is found`() throws {
        let lost = settled(ProtoKeyRing(), a)
        let view = KeyRingView(lost, values: [b])
        let adopted = settled(try #require(view.retired(at: now, random: .system)), b)
        #expect(!KeyRingView(settled(adopted, a), values: [a]).isDecrypted)
        let merged = settled(adopted, b, a)
        #expect(merged.others.isEmpty && keys(merged, b).isSuperset(of: keys(lost, a)))
    }

    @Test(arguments: [false, true])
    func `a storage node's copy returns the keys that a restored backup lacks`(
        isRotatedAgain: Bool
    ) throws {
        let backup = settled(ProtoKeyRing(), a)
        let later = settled(backup, b, a)
        let restored = isRotatedAgain ? settled(backup, b, a) : backup
        let copy = restored.replacing(later)
        let missing = try #require(copy.others.first(where: restored.lacksKeys))
        let offered = try #require(restored.including(missing))
        #expect(offered.including(missing) == nil)
        let merged = settled(offered, b)
        #expect(keys(merged, b).isSuperset(of: keys(later, b).union(keys(restored, b))))
        #expect(keys(merged, a).isEmpty && merged.replacing(copy) == merged)
    }

    @Test func `a key ring file is checked`() throws {
        let ring = settled(ProtoKeyRing(), a)
        var file = try KeyRingFile.encode(ring)
        #expect(KeyRingFile.decode(file) == ring)
        #expect(KeyRingFile.decode(file.dropLast()) == nil)
        file[20] ^= 1
        #expect(KeyRingFile.decode(file) == nil)
    }
}
