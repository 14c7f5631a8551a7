import Core
import Messages
import Testing

@testable import Simulation

/// The model must report what lifecycle may not do, or the scenarios would pass whatever happens.
struct KeyVersionsTests {
    private typealias Version = KeyVersions.Version
    private static let day: Int64 = 10_000

    private func version(_ number: UInt8, isMarker: Bool = false) throws -> Version {
        let id = try #require(VersionID(text: Hex.encode([UInt8](repeating: number, count: 16))))
        return Version(id: id, etag: isMarker ? nil : "etag-\(number)")
    }

    /// - Parameter versions: Newest first, all written at time 0.
    private func accepts(
        _ listed: [Version], of versions: [Version], _ rules: KeyVersions.Rules = .expiring,
        at now: Int64 = day, pausedAt: Int64? = nil
    ) -> Bool {
        var key = KeyVersions(name: "key", rules: rules)
        for version in versions.reversed() { key.add(version, requestedAt: 0) }
        key.advance(
            to: .init(now: now, judgedAt: pausedAt ?? now, day: Self.day, versioning: [.enabled]))
        return (try? key.reconcile(with: listed)) != nil
    }

    @Test func `a noncurrent version may be deleted only when it is due`() throws {
        let (old, new) = (try version(1), try version(2))
        #expect(accepts([new], of: [new, old]))
        #expect(!accepts([old], of: [new, old]))
        #expect(!accepts([new], of: [new, old], at: Self.day / 2))
        #expect(!accepts([new], of: [new, old], pausedAt: Self.day / 2))
        #expect(!accepts([new], of: [new, old], .kept))
        #expect(!accepts([new], of: [new, old], .trimmed))
        #expect(accepts([new, old], of: [new, old, try version(3)], .trimmed))
    }

    @Test func `a locked version must stay`() throws {
        let new = try version(2)
        var (held, retained) = (try version(1), try version(1))
        held.hasLegalHold = true
        retained.retention = .with { ($0.mode, $0.untilMs) = (.governance, 2 * Self.day) }
        #expect(!accepts([new], of: [new, held]))
        #expect(!accepts([new], of: [new, retained]))
        #expect(accepts([new], of: [new, retained], at: 2 * Self.day))
    }

    @Test func `a new delete marker must cover a version that has expired`() throws {
        let (plain, marker) = (try version(1), try version(9, isMarker: true))
        var tagged = try version(2)
        tagged.isTagged = true
        #expect(accepts([marker, tagged], of: [tagged]))
        #expect(!accepts([marker, tagged], of: [tagged], at: Self.day / 2))
        #expect(!accepts([marker, plain], of: [plain]))
        #expect(!accepts([marker, plain, tagged], of: [plain, tagged]))
    }

    @Test func `versions are listed once and in order`() throws {
        let (old, new) = (try version(1), try version(2))
        #expect(accepts([new, old], of: [new, old], .kept))
        #expect(!accepts([old, new], of: [new, old], .kept))
        #expect(!accepts([new, new, old], of: [new, old], .kept))
        #expect(!accepts([try version(3), new, old], of: [new, old], .kept))
    }
}
