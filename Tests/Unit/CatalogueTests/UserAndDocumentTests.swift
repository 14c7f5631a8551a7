import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

final class UserAndDocumentTests {
    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    /// At version 1, with the bucket `old`, whose id is 1.
    init() throws {
        scratch = try ScratchDirectory(isInMemory: true)
        store = try SystemStore.open(path: scratch.file("system"))
        try run {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings.partitionCount = 4096
            $0.initialize.settings.replicationFactor = 3
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        try createBucket("old", id: 1, owner: UserName.builtIn)
    }

    @discardableResult
    private func run(_ fill: (inout ProtoSystemCommand) -> Void) throws -> ProtoSystemResult {
        try store.apply(make.system(fill))
    }

    private func upgrade() throws {
        try run { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) }
    }

    private func document(_ kind: ProtoDocumentKind, bytes: Int = 3) -> ProtoDocument {
        .with { ($0.kind, $0.content) = (kind, Data(repeating: 65, count: bytes)) }
    }

    @discardableResult
    private func createBucket(
        _ name: String, id: UInt64, owner: String, _ documents: [ProtoDocument] = []
    ) throws -> ProtoSystemResult {
        try run {
            ($0.createBucket.name, $0.createBucket.id) = (name, id)
            ($0.createBucket.owner, $0.createBucket.documents) = (owner, documents)
        }
    }

    @discardableResult
    private func createUser(
        _ name: String, email: String = "", reuses: Bool = false
    ) throws -> ProtoCatalogueFailure {
        try run {
            ($0.createUser.name, $0.createUser.email) = (name, email)
            $0.createUser.reusesName = reuses
        }.failure
    }

    @discardableResult
    private func createKey(_ id: String, user: String, policy: String = "") throws
        -> ProtoCatalogueFailure
    {
        try run {
            ($0.createAccessKey.key.id, $0.createAccessKey.key.user) = (id, user)
            $0.createAccessKey.policy = Data(policy.utf8)
        }.failure
    }

    @discardableResult
    private func change(
        _ bucket: UInt64, put: [ProtoDocument] = [], delete: [ProtoDocumentKind] = [],
        at revision: UInt64? = nil
    ) throws -> ProtoSystemResult {
        try run {
            $0.changeBucketDocuments.bucket = bucket
            ($0.changeBucketDocuments.put, $0.changeBucketDocuments.delete) = (put, delete)
            if let revision { $0.changeBucketDocuments.ifRevision = revision }
        }
    }

    private func documents(_ subject: ProtoGetDocuments.OneOf_Subject) throws -> ProtoSystemResponse
    {
        try store.runQuery { (query: inout ProtoSystemQuery) in query.getDocuments.subject = subject
        }
    }

    @Test func `before feature version 3 the store behaves as release 0.1.0`() throws {
        #expect(try createUser("alice") == .invalidCommand)
        #expect(try createKey("K", user: "", policy: "{}") == .invalidCommand)
        #expect(try change(1, put: [document(.policy)]).failure == .invalidCommand)
        #expect(try run { $0.setPublicAccessBlocked.isBlocked = true }.failure == .invalidCommand)
        let bucket = try createBucket("b", id: 2, owner: "dstorage", [document(.unknown)]).bucket
        #expect(bucket.id == 2 && bucket.documentsRevision == 0 && !bucket.isConfigured)
        #expect(!bucket.omitsDefaultBlock && !bucket.omitsDefaultOwnership)
        #expect(try run { $0.deleteBucket.id = 2 }.failure == .none)
    }

    @Test func `names and addresses are unique, and a deleted name is remembered`() throws {
        try upgrade()
        #expect(try createUser("alice", email: "a@b") == .none)
        #expect(try createUser("Alice") == .preconditionFailed)
        #expect(try createUser("bob", email: "a@b") == .preconditionFailed)
        #expect(try createUser("dstorage") == .invalidCommand)
        #expect(try createUser("bob", email: "A@b") == .invalidCommand)
        let before = try store.changes(since: 0).revision
        #expect(try run { $0.deleteUser.name = "alice" }.failure == .none)
        #expect(try store.changes(since: before).deletedUsers == ["alice"])
        #expect(try store.changes(since: 0).users.isEmpty)
        #expect(try createBucket("b", id: 2, owner: "alice").failure == .noSuchUser)
        #expect(try createKey("K", user: "alice") == .noSuchUser)
        #expect(try createUser("alice") == .preconditionFailed)
        #expect(try createUser("alice", email: "a@b", reuses: true) == .none)
        let changes = try store.changes(since: before)
        #expect(changes.deletedUsers.isEmpty && changes.users.map(\.name) == ["alice"])
    }

    @Test func `a user is deleted with its keys and their policies, but not before its buckets`()
        throws
    {
        try upgrade()
        try createUser("alice")
        try createKey("A", user: "alice", policy: "{}")
        try createKey("B", user: "", policy: "[]")
        try createBucket("b", id: 2, owner: "alice")
        let before = try store.changes(since: 0)
        let list = try documents(.accessKey("A")).documents
        #expect(list.documents.map(\.content) == [Data("{}".utf8)])
        #expect(list.revision != 0 && list.revision == before.accessKeys[0].policyRevision)
        #expect(try run { $0.deleteUser.name = "alice" }.failure == .preconditionFailed)
        try run { $0.deleteBucket.id = 2 }
        #expect(try run { $0.deleteUser.name = "alice" }.failure == .none)
        #expect(try store.changes(since: before.revision).deletedAccessKeys == ["A"])
        #expect(try documents(.accessKey("B")).documents.documents.count == 1)
        try createKey("A", user: "")
        #expect(try documents(.accessKey("A")).documents.documents.isEmpty)
    }

    @Test func `re-encryption neither widens nor revives a restricted key`() throws {
        try upgrade()
        try createKey("A", user: "", policy: "{}")
        var key = try store.changes(since: 0).accessKeys[0]
        try run {
            ($0.putAccessKey.key.id, $0.putAccessKey.key.encryptedSecret) = ("A", Data([1]))
        }
        key.encryptedSecret = Data([1])
        #expect(try store.changes(since: 0).accessKeys == [key])
        key.id = "gone"
        #expect(try run { $0.putAccessKey.key = key }.failure == .noSuchAccessKey)
    }

    @Test func `documents are deleted with their bucket, and change only at the given revision`()
        throws
    {
        try upgrade()
        let created = try createBucket("b", id: 2, owner: "dstorage", [document(.acl)]).bucket
        #expect(created.isConfigured && created.omitsDefaultBlock && created.omitsDefaultOwnership)
        let first = created.documentsRevision
        let changed = try change(2, put: [document(.cors)], at: first).bucket
        #expect(try store.changes(since: first).buckets == [changed])
        #expect(try change(2, delete: [.acl], at: first).failure == .preconditionFailed)
        let list = try documents(.bucket(2)).documents
        #expect(list.documents.map(\.kind) == [.acl, .cors] && list.bucket == changed)
        #expect(try change(2, delete: [.acl]).bucket.isConfigured)
        #expect(try !change(2, delete: [.cors, .policy]).bucket.isConfigured)
        try change(2, put: [document(.policy)])
        try run { $0.deleteBucket.id = 2 }
        #expect(try change(2, put: [document(.policy)]).failure == .noSuchBucket)
        try createBucket("b", id: 2, owner: "dstorage")
        #expect(try documents(.bucket(2)).documents.documents.isEmpty)
    }

    @Test func `an older bucket loses each default only when that document is changed`() throws {
        try upgrade()
        var bucket = try change(1, put: [document(.policy)], at: 0).bucket
        #expect(!bucket.omitsDefaultBlock && !bucket.omitsDefaultOwnership)
        bucket = try change(1, delete: [.publicAccessBlock]).bucket
        #expect(bucket.omitsDefaultBlock && !bucket.omitsDefaultOwnership)
    }

    @Test func `documents are limited one by one and in total`() throws {
        try upgrade()
        let bytesMax = CatalogueLimits.documentBytesMax
        for bad in [
            [document(.acl, bytes: 0)], [document(.acl, bytes: bytesMax + 1)], [document(.unknown)],
            [document(.acl), document(.acl)],
        ] {
            #expect(try change(1, put: bad).failure == .invalidCommand)
            #expect(try createBucket("b", id: 2, owner: "", bad).failure == .invalidCommand)
        }
        // Space for ten bytes, without writing all the others.
        store.close()
        try fakeUsage(documentBytes: CatalogueLimits.allDocumentBytesMax - 10)
        let full = try SystemStore.open(path: scratch.file("system"))
        func put(_ kind: ProtoDocumentKind, _ bytes: Int) throws -> ProtoCatalogueFailure {
            let document = document(kind, bytes: bytes)
            let command = make.system {
                ($0.changeBucketDocuments.bucket, $0.changeBucketDocuments.put) = (1, [document])
            }
            return try full.apply(command).failure
        }
        let outcomes = try [put(.acl, 10), put(.cors, 1), put(.acl, 9), put(.cors, 1)]
        #expect(outcomes == [.none, .tooMany, .none, .none])
        // The typed field is stored only from feature version 7.
        for version: UInt32 in [6, 7] {
            _ = try full.apply(make.system { $0.raiseFeatureVersion.version = version })
            let cors = document(.cors, bytes: 2)
            let result = try full.apply(
                make.system {
                    ($0.changeBucketDocuments.bucket, $0.changeBucketDocuments.put) = (1, [cors])
                })
            #expect(result.detail == CatalogueDetail.documentsFull)
            #expect(result.isDocumentsFull == (version == 7))
        }
    }

    @Test(arguments: [
        ProtoDocumentKind.acceleration, .mfaDelete, .transitionMinimum, .namesRequesters,
    ])
    func `a document kind of feature version 4 is unknown before that version`(
        kind: ProtoDocumentKind
    ) throws {
        try upgrade()
        let (new, unknown) = ([document(kind)], try change(1, put: [document(.unknown)]))
        #expect(try change(1, put: new) == unknown)
        #expect(try change(1, delete: [kind]) == unknown)
        #expect(try createBucket("b", id: 2, owner: "", new).failure == .invalidCommand)
        try run { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.interoperability) }
        try change(1, put: new)
        #expect(try documents(.bucket(1)).documents.documents == new)
    }

    private func fakeUsage(documentBytes: Int) throws {
        let connection = try SQLiteConnection(
            path: scratch.file("system"), mode: .readWrite, cacheKiB: 100)
        var registers = try Registers(from: connection)
        registers[.documentBytes] = Int64(documentBytes)
        try registers.write(to: connection)
    }

    @Test func `buckets are listed by user, in pages`() throws {
        try upgrade()
        try createUser("alice")
        let owners = ["alice", "dstorage-salvage", "alice", "bob", "alice"]
        for (number, owner) in owners.enumerated() {
            try createBucket("b\(number)", id: UInt64(number + 2), owner: owner)
        }
        func list(_ owner: String, after: String = "", limit: UInt32 = 9) throws -> [String] {
            let page = try store.runQuery { (query: inout ProtoSystemQuery) in
                query.listBuckets = .with { ($0.owner, $0.after, $0.limit) = (owner, after, limit) }
            }.buckets
            return page.buckets.map(\.name) + (page.isTruncated ? ["…"] : [])
        }
        #expect(try list("alice", limit: 2) == ["b0", "b2", "…"])
        #expect(try list("alice", after: "b2", limit: 1) == ["b4"])
        #expect(try list("dstorage") == ["b1", "old"])
        #expect(try list("carol").isEmpty)
        #expect(try list("").count == 6)
    }

    @Test func `account limits need feature version 4, an account and valid values`() throws {
        func set(_ account: String, rate: UInt64 = 1) throws -> ProtoCatalogueFailure {
            try run {
                $0.setAccountLimits.account = account
                $0.setAccountLimits.limits.requestsPerSecond = rate
            }.failure
        }
        try upgrade()
        try createUser("alice")
        #expect(try set("alice") == .invalidCommand)
        try run { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.interoperability) }
        #expect(try [set("alice"), set(UserName.builtIn)] == [.none, .none])
        #expect(try set("bob") == .noSuchUser)
        #expect(try set("alice", rate: 0) == .invalidCommand)
    }

    @Test func `the default ownership needs feature version 4 and a known value`() throws {
        func set(_ name: String) throws -> ProtoCatalogueFailure {
            try run { $0.setDefaultOwnership.ownership = name }.failure
        }
        try upgrade()
        #expect(try set("ObjectWriter") == .invalidCommand)
        try run { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.interoperability) }
        #expect(try set("ObjectWriter") == .none)
        #expect(try set("Nobody") == .invalidCommand)
    }

    @Test func `a snapshot carries users, documents and the cluster setting`() throws {
        try upgrade()
        try createUser("alice")
        try change(1, put: [document(.policy)])
        try run { $0.setPublicAccessBlocked.isBlocked = true }
        _ = try store.writeSnapshot(to: scratch.file("snapshot"))
        let copy = try SystemStore.open(path: scratch.file("copy"))
        _ = try copy.install(snapshot: scratch.file("snapshot"))
        #expect(try copy.contentDigest() == store.contentDigest())
        let state = try copy.changes(since: 0)
        #expect(state.users.count == 1 && state.settings.blocksPublicAccess)
        _ = try copy.apply(make.system { $0.beginTimeline.timeline = 1 << 40 })
        let list = try copy.runQuery { (query: inout ProtoSystemQuery) in
            query.getDocuments.bucket = 1
        }
        #expect(list.documents.timeline == 1 << 40 && list.documents.documents.count == 1)
    }
}
