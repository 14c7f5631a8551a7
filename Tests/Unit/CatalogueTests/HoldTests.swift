import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct HoldTests {
    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try SystemStore.open(path: scratch.file("system"))
        try apply {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings.partitionCount = 4096
            $0.initialize.settings.replicationFactor = 3
            $0.initialize.ranges = [.with { $0.range = 1 }]
            $0.initialize.coordinators = [Self.coordinator(1, "a"), Self.coordinator(2, "b")]
        }
    }

    private static func coordinator(_ number: UInt8, _ label: String) -> ProtoNode {
        .with {
            ($0.id, $0.name, $0.role) = (Data(repeating: number, count: 16), label, .coordinator)
        }
    }

    @discardableResult
    private mutating func apply(
        _ fill: (inout ProtoSystemCommand) -> Void
    ) throws -> ProtoCatalogueFailure {
        try store.apply(make.system(fill)).failure
    }

    private mutating func finalize() throws {
        try apply { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) }
    }

    private var state: ProtoChanges { get throws { try store.changes(since: 0) } }

    @Test mutating func `before its feature version a command is treated like undecodable bytes`()
        throws
    {
        try apply { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.firstRelease) }
        _ = try store.writeSnapshot(to: scratch.file("snapshot"))
        let other = try SystemStore.open(path: scratch.file("other"))
        _ = try other.install(snapshot: scratch.file("snapshot"))
        let command = make.system { $0.setHold.reason = "early" }
        let result = try store.apply(command)
        #expect(result.failure == .invalidCommand)
        #expect(try result == other.apply(make.system { _ in }))
        #expect(try store.contentDigest() == other.contentDigest())
    }

    @Test mutating func `version and hold reach followers as new revisions`() throws {
        var revision = try state.revision
        try finalize()
        #expect(try store.changes(since: revision).featureVersion == FeatureVersion.recovery)
        #expect(try state.revision > revision)
        revision = try state.revision
        try apply { $0.setHold.reason = "first" }
        try apply { $0.setHold.reason = "second" }
        #expect(try store.changes(since: revision).hold.reason == "first")
        #expect(try state.revision == revision + 1)
        try apply { $0.releaseHold.timeline = 0 }
        #expect(try state.hold == .with { $0.releasedMs = make.time })
    }

    @Test mutating func `a timeline sets the hold and makes every follower reload`() throws {
        try finalize()
        #expect(
            try apply {
                $0.beginTimeline.timeline = 5_000
                $0.beginTimeline.cause = .restore
                $0.beginTimeline.soleCoordinator = Self.coordinator(3, "a")
            } == .none)
        let changes = try store.changes(since: 4_000)
        #expect(changes.isFull && changes.revision > 5_000 && changes.epoch >= 5_000)
        #expect(changes.hold.isSet && changes.hold.cause == .restore)
        #expect(changes.nodes.map(\.membership) == [.left, .left, .member])
        #expect(try apply { $0.beginTimeline.timeline = 5_000 } == .preconditionFailed)
        // A release that was meant for an earlier hold does not lift this one.
        #expect(try apply { $0.releaseHold.timeline = 0 } == .preconditionFailed)
        #expect(try state.hold.isSet)
        #expect(try apply { $0.releaseHold.timeline = 5_000 } == .none)
    }
}
