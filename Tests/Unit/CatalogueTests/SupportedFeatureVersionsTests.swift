import Core
import Foundation
import Messages
import SwiftProtobuf
import Testing

@testable import Catalogue

/// Programs that know different versions of the rules, and the same log.
struct SupportedFeatureVersionsTests {
    private static let known = SupportedFeatureVersions.current.newest
    private static let next = SupportedFeatureVersions.simulatedNext.newest

    private let scratch: ScratchDirectory

    init() throws { scratch = try ScratchDirectory() }

    private func open(
        _ name: String, _ supportedVersions: SupportedFeatureVersions = .simulatedNext
    ) throws -> RangeStore {
        try RangeStore.open(
            path: scratch.file(name), range: RangeID(rawValue: 3),
            supportedVersions: supportedVersions)
    }

    private func refusal(of name: String) -> CatalogueError {
        .unsupportedFeatureVersion(path: scratch.file(name), found: Self.next, known: Self.known)
    }

    /// Puts, with a raise in their middle, and an attempt to go back.
    private func entries() throws -> [CatalogueEntry] {
        var make = CommandMaker()
        let commands = [
            make.putInline("a", "1"), make.putInline("b", "2"),
            make.raiseFeatureVersion(to: Self.next),
            make.putInline("c", "3"), make.raiseFeatureVersion(to: Self.known),
            make.putInline("d", "4"),
        ]
        return try commands.enumerated().map {
            CatalogueEntry(index: UInt64($0.offset + 1), payload: try $0.element.serializedBytes())
        }
    }

    @Test func `the active feature version persists and never decreases`() throws {
        var make = CommandMaker()
        let store = try open("a")
        #expect(store.featureVersion == 1)
        for version in [Self.next, 1, Self.next] {
            let result = try store.apply(make.raiseFeatureVersion(to: version))
            #expect(result.failure == .none)
            #expect(store.featureVersion == Self.next)
        }
        _ = try store.writeSnapshot(to: scratch.file("snapshot"))
        let other = try open("b")
        _ = try other.install(snapshot: scratch.file("snapshot"))
        #expect(other.featureVersion == Self.next)
        store.close()
        #expect(try open("a").featureVersion == Self.next)
    }

    @Test func `all replicas switch feature version at the same log entry`() throws {
        let log = try entries()
        let (before, after) = (Array(log[..<4]), Array(log[4...]))
        let whole = try open("whole")
        _ = try whole.apply(log)
        let digest = try whole.contentDigest()
        // One that starts again after each entry.
        var restarted = try open("restarted")
        for entry in log {
            _ = try restarted.apply([entry])
            restarted.close()
            restarted = try open("restarted")
        }
        #expect(try restarted.contentDigest() == digest)
        // One that gets the first entries as a snapshot.
        let source = try open("source")
        _ = try source.apply(before)
        _ = try source.writeSnapshot(to: scratch.file("snapshot"))
        let late = try open("late")
        _ = try late.install(snapshot: scratch.file("snapshot"))
        _ = try late.apply(after)
        #expect(try late.contentDigest() == digest)
    }

    @Test func `a binary that does not support the feature version changes nothing`() throws {
        let log = try entries()
        let store = try open("new")
        _ = try store.apply(log)
        _ = try store.writeSnapshot(to: scratch.file("snapshot"))
        store.close()
        #expect(throws: refusal(of: "new")) { try open("new", .current) }
        let old = try open("old", .current)
        let digest = try old.contentDigest()
        #expect(throws: refusal(of: "snapshot")) {
            try old.install(snapshot: scratch.file("snapshot"))
        }
        #expect(throws: refusal(of: "old")) { try old.apply(log) }
        #expect(throws: CatalogueError.self) { try old.apply(log) }
        #expect(old.appliedIndex == 0)
        #expect(try old.contentDigest() == digest)
        old.close()
        // The same disk, once the program is upgraded.
        let upgraded = try open("old")
        _ = try upgraded.apply(log)
        #expect(try upgraded.contentDigest() == open("new").contentDigest())
    }

    @Test func `the system range enforces the same feature version check`() throws {
        var make = CommandMaker()
        let store = try SystemStore.open(
            path: scratch.file("system"), supportedVersions: .simulatedNext)
        let initialize = make.system {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings.partitionCount = UInt32(PartitionID.count)
            $0.initialize.settings.replicationFactor = 3
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        #expect(try store.apply(initialize).failure == .none)
        let raise = make.system { $0.raiseFeatureVersion.version = UInt32(Self.next) }
        #expect(try store.apply(raise).failure == .none)
        #expect(store.featureVersion == Self.next)
        store.close()
        #expect(throws: refusal(of: "system")) {
            try SystemStore.open(path: scratch.file("system"))
        }
    }
}
