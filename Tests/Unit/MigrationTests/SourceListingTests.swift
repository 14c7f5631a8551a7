import Core
import Foundation
import Messages
import ObjectStore
import Testing

@testable import Migration
@testable import SourceListing

@Suite struct SourceListingTests {
    private func entry(
        _ key: String, _ id: String = "null", kind: String = "Version", second: Int = 0,
        more: String = ""
    ) -> String {
        "<\(kind)><Key>\(key)</Key><VersionId>\(id)</VersionId><Size>1</Size>\(more)"
            + "<LastModified>2020-01-01T00:00:0\(second)Z</LastModified></\(kind)>"
    }

    private func document(_ elements: String..., isTruncated: Bool = false) throws
        -> ListingDocument
    {
        let text =
            "<ListVersionsResult><IsTruncated>\(isTruncated)</IsTruncated>" + elements.joined()
            + "</ListVersionsResult>"
        return try ListingDocument(
            ListingDocument.root(of: MinIOMetadata.digested(Array(text.utf8))))
    }

    private func listing(
        after page: SourcePage? = nil, isMinIO: Bool = false, usesTags: Bool? = nil
    ) throws
        -> OrderedListing
    {
        let scope = ListingScope(SourceListRequest())
        let start = try page.map {
            SourceListRequest.Start.continuing(try #require($0.continuation))
        }
        return OrderedListing(
            scope: scope, cursor: try ListingCursor(start ?? .after([]), in: scope),
            isMinIO: isMinIO, usesTags: usesTags ?? isMinIO)
    }

    private func names(_ page: SourcePage) -> [String] {
        page.versions.map { String(decoding: $0.key + $0.version, as: UTF8.self) }
    }

    @Test func keysAreDecodedOnlyIfTheSourceEncodedThem() throws {
        let key = "a+%2B%01%FF"
        #expect(try document(entry(key)).entries[0].name == Array(key.utf8))
        #expect(
            try document(entry(key), "<EncodingType>url</EncodingType>").entries[0].name == [
                97, 32, 43, 1, 255,
            ])
    }

    @Test func aTagIsSentOnlyToAServerThatHasSentOne() throws {
        let last = try document(entry("A"))
        #expect(try listing(isMinIO: true, usesTags: false).replacement(for: last) == nil)
        #expect(try listing(isMinIO: true).replacement(for: last) != nil)
        func showsTag(key: String, marker: String) throws -> Bool {
            OrderedListing.showsTag(
                try document(entry(key), "<NextKeyMarker>\(marker)</NextKeyMarker>"))
        }
        #expect(try showsTag(key: "a", marker: "a[minio_cache:v2,return:]"))
        #expect(try !showsTag(key: "a", marker: "a[minio_cache:v1,id:1]"))
        #expect(try !showsTag(key: "a[minio_cache:v2]", marker: "a[minio_cache:v2]"))
    }

    @Test func minIOMayListDeleteMarkersApart() throws {
        let apart = try document(
            entry("a", "3", second: 3), entry("a", "1", second: 1),
            entry("a", "2", kind: "DeleteMarker", second: 2))
        let page = try listing(isMinIO: true).page(of: apart)
        #expect(page.versions.map(\.isMarker) == [false, true, false])
    }

    @Test func anIncompleteEntryFailsThePage() {
        #expect(throws: SourceError.malformedListing("LastModified")) {
            try document("<Version><Key>a</Key></Version>")
        }
    }

    @Test func theFingerprintFollowsContentAndIgnoresOrder() throws {
        func fingerprint(_ metadata: String, tags: String = "") throws -> UInt64? {
            let more = "<UserMetadata>\(metadata)</UserMetadata><UserTags>\(tags)</UserTags>"
            return try document(entry("a", more: more)).entries[0].version?.origin.fingerprint
        }
        let metadata = "<a$&>ON</a$&><b>OFF</b>"
        #expect(try fingerprint(metadata) == fingerprint("<b>OFF</b><a$&>ON</a$&>"))
        #expect(try fingerprint(metadata) != fingerprint("<a$&>OFF</a$&><b>ON</b>"))
        #expect(try fingerprint(metadata) != fingerprint(metadata, tags: "a=b"))
        #expect(try document(entry("a")).entries[0].version?.origin.fingerprint == 0)
    }

    @Test func aWrongOrderIsRefusedWithinAndAcrossPages() throws {
        let first = try listing().page(of: document(entry("a/b"), entry("a/c"), isTruncated: true))
        for (page, document) in [
            (nil, try document(entry("a/b"), entry("a.b"))), (first, try document(entry("a.b"))),
        ] {
            let error = #expect(throws: SourceError.self) {
                try listing(after: page).page(of: document)
            }
            #expect(error?.reason.hasSuffix("a.b follows a/b") == true)
        }
    }

    @Test func groupedDeleteMarkersAreInterleaved() throws {
        let grouped = try document(
            entry("a", "3", second: 3), entry("a", "1", second: 1), entry("b", "1"),
            entry("a", "2", kind: "DeleteMarker", second: 2),
            entry("b", "2", kind: "DeleteMarker", more: "<IsLatest>true</IsLatest>"))
        #expect(names(try listing().page(of: grouped)) == ["a3", "a2", "a1", "b2", "b1"])
    }

    @Test func aLongHistoryContinuesWithAnOverlap() throws {
        let first = try listing().page(
            of: document(entry("a", "4"), entry("a"), entry("a", "2"), isTruncated: true))
        let next = try listing(after: first)
        #expect(next.query.versionMarker == "4")
        #expect(
            names(try next.page(of: document(entry("a"), entry("a", "2"), entry("a", "1")))) == [
                "a1"
            ])
        #expect(throws: SourceError.historyChanged) { try next.page(of: document(entry("b", "2"))) }
    }

    @Test func aPageThatMinIOMayHaveCutIsRequestedAgain() throws {
        let tagged = "<NextKeyMarker>b[minio_cache:v2,id:1]</NextKeyMarker>"
        let first = try listing(isMinIO: true).page(
            of: document(entry("a"), entry("b"), tagged, isTruncated: true))
        #expect(names(first) == ["a"])
        let second = try listing(after: first, isMinIO: true)
        #expect(second.query.marker == Array("a[minio_cache:v2,id:1]".utf8))
        #expect(
            second.replacement(for: try document(entry("b")))?.marker
                == Array("a[minio_cache:v2,return:]".utf8))
        #expect(
            second.replacement(for: try document(entry("b/c"), entry("d"), isTruncated: true))
                != nil)
        #expect(
            second.replacement(for: try document(entry("b"), entry("d"), isTruncated: true)) == nil)
    }

    /// The tokens of a source repeat with that period; the longest stands for no repetition.
    @Test(arguments: [1, 2, 7, Int.max]) func aPlainListingThatWouldNeverEndFails(period: Int) {
        #expect(throws: SourceError.listingStuck) {
            var position = PlainListing.Position()
            for page in 0...Int(SourceLimits.emptyPages) {
                var next = PlainListing.Position()
                next.token = page < 5 ? "first \(page)" : "\(page % period)"
                position = try position.advanced(to: next, isEmpty: period == .max)
            }
        }
    }

    @Test func anEmptyPageMustAdvance() throws {
        let empty = try document("<NextKeyMarker>m</NextKeyMarker>", isTruncated: true)
        let next = try listing(after: listing().page(of: empty))
        #expect(next.query.marker == Array("m".utf8))
        #expect(throws: SourceError.listingStuck) { try next.page(of: empty) }
    }

    @Test(arguments: [1, 2, 1000]) func aWalkTurnsDirectoryOrderIntoByteOrder(limit: Int)
        async throws
    {
        let keys = ["a-/x", "a-1", "a-2", "a-3", "a.b", "a/b", "a/c.e", "a/c/d", "a0", "b/c"]
        func directory(_ query: ListingQuery) -> ListingDocument {
            let all = keys.map { Array($0.utf8) }
            let names = all.filter { $0.starts(with: query.prefix) }
                .map { query.prefix + $0[query.prefix.count...].prefix { $0 != .slash } }
            let page = Set(names).filter(query.marker.precedes).sorted { $0.precedes($1) }
            let entries = page.prefix(query.limit).map { name in
                all.contains(name)
                    ? ListingEntry(name: name, version: .with { $0.key = Data(name) })
                    : ListingEntry(name: name + [.slash])
            }
            return ListingDocument(hasVersions: false, entries: entries)
        }
        var request = SourceListRequest()
        request.limit = limit
        let scope = ListingScope(request)
        var found: [String] = []
        for _ in 0..<100 {
            let cursor = try ListingCursor(request.start, in: scope)
            var walk = DirectoryWalk(scope, after: cursor.position, isVersioned: false) {
                directory($0)
            }
            let page = try await walk.page()
            found += names(page)
            guard let continuation = page.continuation else { break }
            request.start = .continuing(continuation)
        }
        #expect(found == keys)
    }
}
