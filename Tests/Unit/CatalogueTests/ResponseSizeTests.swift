import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

/// Legal content keeps answers small, and the work for them linear.
struct ResponseSizeTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker(seed: 3)

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
    }

    @Test mutating func `a list of uploads leaves out their headers`() throws {
        var (command, _) = make.createUpload("k")
        command.createUpload.upload.head.headers = [
            .with { $0.value = String(repeating: "a", count: 14_000) }
        ]
        command.createUpload.upload.head.checksum.algorithm = .sha1
        #expect(try store.apply(command).failure == .none)
        let response = try store.runQuery { (query: inout ProtoRangeQuery) in
            query.listUploads.bucket = 1
            query.listUploads.limit = 1000
        }
        #expect(response.uploads.uploads.map(\.head.checksum.algorithm) == [.sha1])
        #expect(try response.serializedData().count < 200)
    }

    @Test mutating func `a response with bodies is limited by its size`() throws {
        let (create, upload) = make.createUpload("k")
        _ = try store.apply(create)
        let size = Limits.partBytesMax
        for number in 1...8 as ClosedRange<UInt32> {
            _ = try store.apply(make.putPart(number, of: upload, key: "k", size: size, etag: "e"))
        }
        let parts = (1...8 as ClosedRange<UInt32>).map { ($0, "e") }
        _ = try store.apply(make.complete(upload, key: "k", parts: parts, size: 8 * size))
        let list = try store.runQuery { (query: inout ProtoRangeQuery) in
            query.readParts.bucket = 1
            query.readParts.upload = upload
            query.readParts.limit = 100
        }.parts
        #expect(list.isTruncated && (1..<8).contains(list.parts.count))
    }

    @Test func `the parts of a completed object are found by one pass over its layout`() throws {
        let connection = try SQLiteConnection(
            path: scratch.file("range"), mode: .readWrite, cacheKiB: 64)
        let plan = try connection.prepare("EXPLAIN QUERY PLAN \(RangeReader.completedParts)")
        var steps: [String] = []
        while try plan.step() { steps.append(plan.text(3)) }
        try #require(steps.count == 2, "\(steps)")
        #expect(steps[0].contains("layouts") && steps[1].contains("(upload=? AND number=?)"))
    }
}
