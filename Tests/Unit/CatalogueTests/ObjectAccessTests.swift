import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct ObjectAccessTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory(isInMemory: true)
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
    }

    private static func access(_ owner: String, grants: Int = 1) -> ProtoObjectAccess {
        .with {
            $0.owner = owner
            $0.grants = Array(repeating: .with { $0.permission = .read }, count: grants)
        }
    }

    private mutating func set(
        _ access: ProtoObjectAccess?, on head: ProtoObjectHead
    ) throws -> ProtoCatalogueFailure {
        var change = ProtoSetObjectAccess()
        (change.bucket, change.key) = (1, Data("k".utf8))
        (change.ifEtag, change.ifModifiedMs) = (head.etag, head.modifiedMs)
        if head.hasAccess { change.ifAccess = head.access }
        if let access { change.access = access }
        return try store.apply(make.range { $0.setObjectAccess = change }).failure
    }

    private mutating func copyOntoItself(with access: ProtoObjectAccess?) throws {
        let head = try store.get("k").object.head
        var change = ProtoReplaceHead()
        (change.bucket, change.key) = (1, Data("k".utf8))
        (change.ifEtag, change.ifModifiedMs) = (head.etag, head.modifiedMs)
        if let access { change.access = access }
        #expect(try store.apply(make.range { $0.replaceHead = change }).failure == .none)
    }

    @Test mutating func `an ACL changes only on the head that was read, and nothing else`() throws {
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
        let first = try store.apply(make.put("k")).head
        let (before, listed) = (try store.get("k").object, try store.list())
        #expect(try set(Self.access("alice", grants: 101), on: first) == .invalidCommand)
        #expect(try set(Self.access("alice"), on: first) == .none)
        #expect(try set(Self.access("bob"), on: first) == .preconditionFailed)
        #expect(try store.list() == listed)
        let owners = try store.runQuery {
            ($0.listObjects.bucket, $0.listObjects.limit) = (1, 10)
            $0.listObjects.withOwners = true
        }
        #expect(owners.objects.objects.map(\.owner) == ["alice"])
        #expect(try set(nil, on: store.get("k").object.head) == .none)
        #expect(try store.get("k").object == before)
        _ = try store.apply(make.put("k"))
        #expect(try set(Self.access("bob"), on: first) == .preconditionFailed)
        _ = try store.apply(make.delete("k"))
        #expect(try set(Self.access("bob"), on: first) == .noSuchKey)
    }

    @Test mutating func `before its feature version, access is treated as by 0.1.0`() throws {
        var put = make.put("other")
        put.putObject.head.access = Self.access("alice", grants: 101)
        #expect(try store.apply(put).failure == .none)
        let head = try store.apply(make.put("k")).head
        #expect(try set(Self.access("alice"), on: head) == .invalidCommand)
        try copyOntoItself(with: Self.access("alice"))
        #expect(try !store.get("k").object.head.hasAccess)
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
        try copyOntoItself(with: Self.access("alice"))
        #expect(try store.get("k").object.head.access.owner == "alice")
        try copyOntoItself(with: nil)
        #expect(try !store.get("k").object.head.hasAccess)
    }

    @Test mutating func `a list of uploads has their owners, but no grants`() throws {
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
        var (create, _) = make.createUpload("k")
        create.createUpload.upload.head.access = Self.access("alice", grants: 100)
        create.createUpload.upload.policyHeaders = [.with { $0.name = "x-amz-acl" }]
        #expect(try store.apply(create).failure == .none)
        let list = try store.runQuery { ($0.listUploads.bucket, $0.listUploads.limit) = (1, 10) }
            .uploads
        #expect(list.uploads.map(\.head.access) == [Self.access("alice", grants: 0)])
        #expect(list.uploads.map(\.policyHeaders) == [[]])
    }
}
