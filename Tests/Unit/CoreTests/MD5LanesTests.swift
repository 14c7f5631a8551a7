import Core
import Testing

@Suite struct MD5LanesTests {
    private static let segment = MD5Lanes.segmentBytes
    private static let noise: [UInt8] = {
        var random = SeededRandom(seed: 1)
        let words = (0..<segment * 2).map { _ in random.next() }
        return words.withUnsafeBytes { Array($0) }
    }()

    /// A stream with its message, which is fed in pieces.
    private final class Upload {
        private var stream: MD5Lanes.Stream?
        private let message: ArraySlice<UInt8>
        private(set) var rest: ArraySlice<UInt8>

        init(_ lanes: MD5Lanes, number: Int, bytes: Int) {
            stream = MD5Lanes.Stream(lanes)
            message = noise[number..<number + bytes]
            rest = message
        }

        func feed(_ count: Int) {
            rest.prefix(count).withUnsafeBytes { stream?.update($0) }
            rest = rest.dropFirst(count)
        }

        func finishesCorrectly() -> Bool {
            feed(rest.count)
            let digest = stream.take()?.finish()
            return digest == Digest.of(message, .md5)
        }
    }

    @Test(arguments: [0, segment - 64, segment, 2 * segment], [0, 1, 55, 56, 63, 64])
    func `padding is right at the ends of blocks and segments`(base: Int, more: Int) {
        #expect(Upload(MD5Lanes(), number: 0, bytes: base + more).finishesCorrectly())
    }

    @Test(arguments: [2, 3, 4, 9])
    func `interleaved streams get their own digests`(count: Int) {
        var random = SeededRandom(seed: UInt64(count))
        let lanes = MD5Lanes()
        var uploads = (0..<count).map {
            Upload(lanes, number: $0, bytes: .random(in: 0..<12 * Self.segment, using: &random))
        }
        while let index = uploads.indices.randomElement(using: &random) {
            uploads[index].feed(.random(in: 1...2 * Self.segment, using: &random))
            if uploads[index].rest.isEmpty {
                let upload = uploads.remove(at: index)
                #expect(upload.finishesCorrectly())
            }
        }
        #expect(lanes.backlog == 0)
    }

    @Test(.timeLimit(.minutes(1))) func `a helper hashes for a single stream`() async throws {
        let lanes = MD5Lanes(helper: DiskThread(name: "md5", jobCountMax: 1))
        let upload = Upload(lanes, number: 0, bytes: 15 * Self.segment + 5)
        upload.feed(Self.segment)
        #expect(lanes.backlog == 1)
        upload.feed(3 * Self.segment)
        while lanes.backlog > 0 { try await Task.sleep(for: .milliseconds(1)) }
        upload.feed(10 * Self.segment)
        #expect(Upload(lanes, number: 1, bytes: 9 * Self.segment).finishesCorrectly())
        #expect(upload.finishesCorrectly())
    }

    @Test func `four streams are hashed in one step`() {
        let lanes = MD5Lanes()
        let uploads = (0..<4).map { Upload(lanes, number: $0, bytes: Self.segment) }
        let backlogs = uploads.map { upload in
            upload.feed(Self.segment)
            return lanes.backlog
        }
        #expect(backlogs == [1, 2, 3, 0])
        for upload in uploads { #expect(upload.finishesCorrectly()) }
    }

    @Test func `a stalled stream bounds the backlog, and a dropped one leaves none`() {
        let lanes = MD5Lanes()
        let stalled = Upload(lanes, number: 0, bytes: 100)
        var uploads = [Upload(lanes, number: 1, bytes: 12 * Self.segment)]
        uploads[0].feed(12 * Self.segment)
        #expect(lanes.backlog == MD5Lanes.streamQueueMax)
        uploads.removeAll()
        #expect(lanes.backlog == 0)
        #expect(stalled.finishesCorrectly())
    }

    @Test func `streams on many threads get their own digests, while others are dropped`() async {
        let lanes = MD5Lanes()
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<12 {
                group.addTask {
                    let upload = Upload(lanes, number: number, bytes: 15 * Self.segment + number)
                    for _ in 0..<8 {
                        upload.feed(100_000)
                        await Task.yield()
                    }
                    if number % 4 != 0 { #expect(upload.finishesCorrectly()) }
                }
            }
        }
        #expect(lanes.backlog == 0)
    }
}
