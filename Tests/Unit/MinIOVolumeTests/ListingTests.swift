import Core
import Migration
import Testing

@testable import MinIOVolume

struct ListingTests {
    private let volume: TestVolume

    init() throws { volume = try TestVolume() }

    private func names(_ request: SourceListRequest, _ cache: FolderCache) throws -> [[UInt8]] {
        try OpenBucket.with("bucket", on: volume.store().layout.sets) { bucket in
            var (request, names) = (request, [[UInt8]]())
            while true {
                let page = try BucketWalk.page(request, of: bucket, cache: cache)
                let keys = page.versions.map { Array($0.key) }
                #expect(keys == keys.sorted { $0.precedes($1) })
                #expect(keys.count + page.commonPrefixes.count <= request.limit)
                names += (keys + page.commonPrefixes).sorted { $0.precedes($1) }
                guard let next = page.continuation else { return names }
                request.start = .continuing(next)
            }
        }
    }

    @Test(arguments: [40, VolumeLimits.windowBytes])
    func `pages agree with a sorted list of the keys`(windowBytes: Int) throws {
        var random = SeededRandom(seed: UInt64(windowBytes))
        func text(_ lengths: ClosedRange<Int>) -> [UInt8] {
            (0..<Int.random(in: lengths, using: &random)).flatMap { _ in
                Array(["a", "a", "-", "/", "/", "0", "é"][.random(in: 0..<7, using: &random)].utf8)
            }
        }
        var isDeleted: [[UInt8]: Bool] = [:]
        for index in 0..<200 {
            let key = text(1...5)
            guard KeyDirectory(key: key) != nil else { continue }
            isDeleted[key] = index % 3 == 0
            try volume.put(
                key.text, [.init(body: index % 3 == 0 ? nil : [1], isInline: index > 30)])
        }
        let (keys, cache) = (
            isDeleted.keys.sorted { $0.precedes($1) }, FolderCache(windowBytes: windowBytes)
        )
        for round in 0..<300 {
            var request = SourceListRequest()
            (request.prefix, request.delimiter) = (text(0...2), text(0...2))
            let after = round % 3 == 0 ? request.prefix + text(0...3) : text(0...2)
            (request.start, request.limit) = (.after(after), 1 + round % 7)
            request.withVersions = round % 2 == 0
            let scope = ListingScope(request)
            var expected: [[UInt8]] = []
            for key in keys
            where key.starts(with: request.prefix) && scope.position(after: after).precedes(key)
                && (request.withVersions || isDeleted[key] == false)
            {
                let name = scope.commonPrefix(of: key) ?? key
                if expected.last != name { expected.append(name) }
            }
            #expect(try names(request, cache) == expected, "\(request)")
        }
    }

    @Test func `a cached folder of several windows lists what is left`() throws {
        let keys = (1_000..<1_400).map { Array("\($0)".utf8) }
        for key in keys { try volume.write("0/bucket/\(key.text)/xl.meta", []) }
        let cache = FolderCache(windowBytes: 3_000)
        var request = SourceListRequest()
        request.limit = 50
        #expect(try names(request, cache) == keys)
        try volume.delete("0/bucket/1000")
        #expect(try names(request, cache) == Array(keys[1...]))
    }
}
