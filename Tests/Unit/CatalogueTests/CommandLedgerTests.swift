import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

/// The ledger: what it remembers, and what it forgets and refuses.
struct CommandLedgerTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
    }

    private mutating func apply(count: Int, millisecondsApart: Int64) throws {
        var entries: [CatalogueEntry] = []
        for number in 0..<count {
            make.time += millisecondsApart
            entries.append(
                CatalogueEntry(
                    index: store.appliedIndex + UInt64(number + 1),
                    payload: try make.putInline("k", "x").serializedBytes()))
        }
        _ = try store.apply(entries)
    }

    private func rowCount() throws -> Int64 {
        let connection = try SQLiteConnection(
            path: scratch.file("range"), mode: .readOnly, cacheKiB: 100)
        return try connection.integer("SELECT count(*) FROM commands") ?? 0
    }

    @Test mutating func `commands are deduplicated within the window and refused after it`() throws
    {
        let early = make.putInline("early", "1")
        let first = try store.apply(early)
        // Not quite ten minutes.
        try apply(count: 512, millisecondsApart: 1000)
        #expect(try store.apply(early) == first)
        try apply(count: 1024, millisecondsApart: 1000)
        let late = try store.apply(early)
        #expect(late.failure == .commandTooOld)
        #expect(try rowCount() < 600 + 2 * CatalogueLimits.ledgerBlock)
    }

    @Test mutating func `one clock that is ahead does not expire the ledger's entries`() throws {
        let put = make.put("k")
        let first = try store.apply(put)
        for _ in 0..<600 {
            var fast = make.putInline("fast", "x")
            fast.timeMs += 365 * 24 * 3600 * 1000
            // Every other command, so never alone in a block.
            _ = try store.apply(fast)
            _ = try store.apply(make.putInline("right", "x"))
        }
        #expect(try store.apply(put) == first)
    }

    /// It takes the window along, but not the right to write from everybody else.
    @Test
    mutating func `a long run of commands from a clock that is ahead blocks no other proposer`()
        throws
    {
        let early = make.putInline("early", "1")
        _ = try store.apply(early)
        let day: Int64 = 24 * 3600 * 1000
        make.time += day
        try apply(count: 2 * Int(CatalogueLimits.ledgerBlock), millisecondsApart: 1)
        make.time -= day
        #expect(try store.apply(early).failure == .commandTooOld)
        let right = make.putInline("right", "x")
        let first = try store.apply(right)
        #expect(first.failure == .none)
        #expect(try store.apply(right) == first)
    }

    @Test mutating func `a corrupt stored result is damage, not success`() throws {
        let command = make.putInline("key", "x")
        _ = try store.apply(command)
        store.close()
        let path = scratch.file("range")
        try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64)
            .execute("UPDATE commands SET result = x'ff'")
        let reopened = try RangeStore.open(path: path, range: RangeID(rawValue: 1))
        let error = #expect(throws: CatalogueError.self) { try reopened.apply(command) }
        guard case .damaged = error else {
            Issue.record("expected damage, got \(String(describing: error))")
            return
        }
    }

    /// For as long as that clock had been ahead, nobody else could write.
    @Test
    mutating func `a command that is too old after a clock jump gets a timestamp to retry with`()
        throws
    {
        let start = make.time
        make.time += 24 * 3600 * 1000
        // For longer than commands are remembered.
        try apply(count: 4 * Int(CatalogueLimits.ledgerBlock), millisecondsApart: 2_000)
        make.time = start
        var right = make.putInline("right", "x")
        let refused = try store.apply(right)
        #expect(refused.failure == .commandTooOld)
        right.timeMs = refused.forgottenBeforeMs
        let taken = try store.apply(right)
        #expect(taken.failure == .none)
        #expect(try store.apply(right) == taken)
    }
}
