import Core
import Foundation
import IAM
import Messages
import Testing

@testable import Catalogue

final class IAMTableTests {
    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    /// At version 3, with the accounts `a` and `b`.
    init() throws {
        scratch = try ScratchDirectory(isInMemory: true)
        store = try SystemStore.open(path: scratch.file("system"))
        try run {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings = .with { ($0.partitionCount, $0.replicationFactor) = (4096, 1) }
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        try upgrade(to: FeatureVersion.recovery)
        for name in ["a", "b"] { try run { $0.createUser.name = name } }
    }

    @discardableResult
    private func run(_ fill: (inout ProtoSystemCommand) -> Void) throws -> ProtoCatalogueFailure {
        try store.apply(make.system(fill)).failure
    }

    private func upgrade(to version: Int = FeatureVersion.interoperability) throws {
        try run { $0.raiseFeatureVersion.version = UInt32(version) }
    }

    private func user(_ id: String, named name: String? = nil, bytes: Int = 0) -> IAMEntity {
        .with {
            ($0.id, $0.kind, $0.name) = (id, .user, name ?? id)
            $0.summary = String(repeating: "x", count: bytes)
        }
    }

    @discardableResult
    private func change(
        _ account: String, put: [IAMEntity] = [], delete: [String] = [], at revision: UInt64? = nil
    ) throws -> ProtoCatalogueFailure {
        let current = try store.changes(since: 0).iamRevision
        return try run {
            $0.changeIam.account = account
            $0.changeIam.ifRevision = revision ?? current
            ($0.changeIam.put, $0.changeIam.delete) = (put, delete)
            for index in put.indices { $0.changeIam.put[index].account = account }
        }
    }

    private func load(
        after base: IAMDirectory = .init(), betweenPages: (Int) throws -> Void = { _ in }
    ) throws -> IAMDirectory {
        var update = IAMDirectoryUpdate(from: base)
        var directory: IAMDirectory?
        for number in 0..<20 where directory == nil {
            if number > 0 { try betweenPages(number) }
            let since = update.since
            let response = try store.runQuery { (query: inout ProtoSystemQuery) in
                query.getIamChanges.since = since
            }
            directory = update.add(response.iamChanges)
        }
        return try #require(directory)
    }

    private func names(_ directory: IAMDirectory, of account: String = "a") -> [String] {
        directory[account: account].all(.user).map(\.name)
    }

    @Test func `entities need feature version 4`() throws {
        #expect(try change("a", put: [user("u")]) == .invalidCommand)
        #expect(try load().accounts.isEmpty)
    }

    @Test func `a change conflicts only with changes of its own account`() throws {
        try upgrade()
        #expect(try change("a", put: [user("u")], at: 0) == .none)
        #expect(try change("b", put: [user("v")], at: 0) == .none)
        #expect(try change("a", put: [user("w")], at: 0) == .preconditionFailed)
        #expect(try change("b", delete: ["u"]) == .invalidCommand)
        #expect(try change("c", put: [user("x")]) == .noSuchUser)
        #expect(names(try load()) == ["u"])
    }

    @Test func `no key outlives its IAM user, and no entity its account`() throws {
        try upgrade()
        try change("a", put: [user("u")])
        var key = ProtoAccessKey.with { ($0.id, $0.user, $0.iamUser) = ("K", "b", "u") }
        #expect(try run { $0.createAccessKey.key = key } == .noSuchUser)
        key.user = ""
        #expect(try run { $0.putAccessKey.key = key } == .noSuchAccessKey)
        key.user = "a"
        #expect(try run { $0.createAccessKey.key = key } == .none)
        #expect(try change("a", delete: ["u"]) == .preconditionFailed)
        let before = try load()
        #expect(try run { $0.deleteUser.name = "a" } == .none)
        #expect(try load(after: before).accounts.isEmpty)
        #expect(try store.changes(since: 0).accessKeys.isEmpty)
    }

    @Test func `a copy follows names that were exchanged`() throws {
        try upgrade()
        try change("a", put: [user("u"), user("v")])
        let before = try load()
        try change("a", put: [user("u", named: "v"), user("v", named: "u")])
        #expect(try load(after: before)[account: "a"].all(.user).map(\.id) == ["v", "u"])
    }

    @Test func `a copy that missed a pruned deletion is loaded again, page by page`() throws {
        try upgrade()
        try change("a", put: (0..<8).map { user("u\($0)", bytes: 250_000) })
        let before = try load()
        try change("a", delete: ["u0"])
        for batch in 0..<5 { try change("b", delete: (0..<900).map { "\(batch)-\($0)" }) }
        #expect(try change("a", delete: ["u2"], at: before.revision) == .preconditionFailed)
        let after = try load(after: before) { if $0 == 2 { try change("a", delete: ["u1"]) } }
        #expect(names(after) == (2..<8).map { "u\($0)" })
    }

    @Test func `deletions outlast the change feeds, and are exported`() throws {
        try upgrade(to: FeatureVersion.integrity)
        try change("a", delete: ["AIDAGONE1"])
        for batch in 0..<5 { try change("b", delete: (0..<900).map { "\(batch)-\($0)" }) }
        for number in 0...CatalogueLimits.deletionsMax {
            try run {
                $0.createAccessKey.key = .with { ($0.id, $0.encryptedSecret) = ("k", Data([1])) }
            }
            try run { $0.deleteAccessKey.id = "k" }
            guard number == 0 else { continue }
            try run {
                $0.putAccessKey.key = .with { ($0.id, $0.encryptedSecret) = ("old", Data([1])) }
            }
            #expect(try run { $0.deleteAccessKey.id = "old" } == .none)
        }
        let found = try store.runQuery {
            $0.findDeleted.accessKeys = ["old", "ol", "other"]
            $0.findDeleted.entities = ["AIDAGONE", "AIDAA"]
        }.deleted
        #expect(found.accessKeys == ["old"] && found.entities == ["AIDAGONE"])
        let records = try SystemExport(path: scratch.file("system")).records()
        #expect(records.contains { $0.deletedAccessKey == "old" })
        #expect(records.count { !$0.deletedEntity.isEmpty } == 4501)
    }

    @Test func `a restored catalogue replaces the copy`() throws {
        try upgrade()
        try change("a", put: [user("u")])
        var lost = try load()
        lost.apply(IAMChange(put: [user("later")]), to: "a")
        try run { $0.beginTimeline.timeline = 1 << 20 }
        #expect(names(try load(after: lost)) == ["u"])
        #expect(try change("a", put: [user("v")]) == .preconditionFailed)
    }

    @Test func `a full account can only shrink, and others are not affected`() throws {
        try upgrade()
        #expect(try change("a", put: [user("u", bytes: 300_000)]) == .tooMany)
        #expect(try change("a", put: (0..<33).map { user("u\($0)", bytes: 250_000) }) == .none)
        #expect(try change("a", put: [user("v", bytes: 250_000)]) == .tooMany)
        #expect(try change("b", put: [user("w", bytes: 250_000)]) == .none)
        #expect(try change("a", put: [user("v", bytes: 250_000)], delete: ["u0"]) == .none)
    }

    @Test func `account ids are stable and unique`() throws {
        try upgrade()
        #expect(AccountID.of(UserName.builtIn) == "625843471264")
        for name in ["a", UserName.builtIn] {
            #expect(try run { $0.createUser.name = AccountID.of(name) } == .preconditionFailed)
        }
        #expect(try run { $0.createUser.name = AccountID.of("c") } == .none)
        #expect(try run { $0.createUser.name = "c" } == .preconditionFailed)
    }
}
