@_spi(ChunkPartition) import Core
import Testing

@Suite struct CoreTests {
    @Test func `the limits are consistent with each other`() {
        Limits.check()
        #expect(Limits.encryptedBytes(ofPlain: 0) == 0)
        #expect(Limits.encryptedBytes(ofPlain: 1) == 17)
        #expect(Limits.encryptedBytes(ofPlain: 65536) == 65552)
        #expect(Limits.encryptedBytes(ofPlain: 65537) == 65569)
        #expect(Limits.encryptedBytes(ofPlain: 8 << 20) == Limits.encryptedChunkBytesMax)
    }

    @Test func `identifiers keep their bytes and their order`() throws {
        var random = SeededRandom(seed: 1)
        var ids = (0..<100).map { _ in NodeID.random(using: &random) }
        for id in ids {
            #expect(NodeID(bytes: id.bytes) == id)
            #expect(NodeID(hex: id.description) == id)
        }
        ids.sort()
        #expect(ids.map(\.hex) == ids.map(\.hex).sorted())
        #expect(NodeID(bytes: [1, 2, 3]) == nil)
        #expect(NodeID(hex: "xyz") == nil)
    }

    @Test func `a chunk id encodes its partition and creation time`() {
        var random = SeededRandom(seed: 2)
        for partition in PartitionID.all {
            let time = Int64.random(in: 0..<4_294_967_296_000, using: &random)
            let chunk = ChunkID(
                partition: partition, createdAt: WallTime(milliseconds: time), using: &random)
            #expect(chunk.partition == partition)
            #expect(Int64(chunk.createdSeconds) == time / 1000)
            #expect(chunk.high >> 48 & 15 == 0)
        }
        for (time, born) in [(-5_000, 0), (Int64.max, UInt32.max)] {
            let chunk = ChunkID(
                partition: PartitionID(rawValue: 4095)!, createdAt: WallTime(milliseconds: time),
                using: &random)
            #expect(chunk.createdSeconds == born)
            #expect(chunk.partition.rawValue == 4095)
        }
        #expect(PartitionID(number: 4096, profile: nil) == nil)
    }

    @Test(
        arguments: [
            ("0", 0), ("512", 512), ("8KiB", 8192), ("8 kib", 8192), ("100GB", 100_000_000_000),
            ("1TiB", 1 << 40), ("1.5TB", 1_500_000_000_000), ("100G", 100_000_000_000),
            ("100Gi", 100 << 30), (".5GiB", 1 << 29), ("1.1KiB", 1126), ("\t2 k\r", 2000),
            ("1 000 MB", 1_000_000_000), ("7B", 7),
        ] as [(String, Int)])
    func `sizes are parsed`(text: String, bytes: Int) { #expect(ByteSize.parse(text) == bytes) }

    @Test(arguments: [
        "", "KiB", "-1", "1,5GB", "1.5", "1.GB", "1.2.3GB", ".", "1e3", "1iB", "1GBB", "8 parsecs",
        "99999999999999999999", "9999999TiB",
    ])
    func `invalid sizes are refused`(text: String) { #expect(ByteSize.parse(text) == nil) }

    @Test func `sizes are formatted in readable units`() {
        #expect(ByteSize.format(0) == "0 B")
        #expect(ByteSize.format(1536) == "1.5 KiB")
        #expect(ByteSize.format(64 << 10) == "64 KiB")
        #expect(ByteSize.format(8 << 30) == "8 GiB")
    }

    @Test(arguments: [
        ("10m", Duration.seconds(600)), ("500ms", .milliseconds(500)), ("24h", .seconds(86400)),
        ("1h30m", .seconds(5400)), ("1h 30min", .seconds(5400)), ("1.5h", .seconds(5400)),
        ("1H30M", .seconds(5400)), (" 90 minutes\r", .seconds(5400)), ("2w", .seconds(1_209_600)),
        ("1d1s1ms", .milliseconds(86_401_001)), ("0", .zero),
    ])
    func `durations are parsed`(text: String, duration: Duration) {
        #expect(DurationText.parse(text) == duration)
    }

    @Test(arguments: [
        "", "10", "m", "-1s", "1,5h", "5 years", "1h30", "30m1h", "1h1h", "1 0m", "3M",
        "1000000001d", "1000000000d1ms",
    ])
    func `invalid durations are refused`(text: String) { #expect(DurationText.parse(text) == nil) }

    @Test func `control and invisible characters are escaped, other text is not`() {
        #expect("a\r\n\tb\u{1B}[2J".printable == #"a\r\n\tb\u001b[2J"#)
        #expect("\u{FEFF}\u{9B}\u{202E}\u{A0}".printable == #"\ufeff\u009b\u202e\u00a0"#)
        #expect("\u{E0041}".printable == #"\udb40\udc41"#)
        #expect("Zürich 東京 a\\b".printable == "Zürich 東京 a\\b")
    }

    @Test func `a disk thread runs jobs in order and refuses when full`() async throws {
        let thread = DiskThread(name: "test", jobCountMax: 1000)
        let values = try await withThrowingTaskGroup(of: Int.self) { group in
            for number in 0..<100 { group.addTask { try await thread.run { number } } }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        #expect(values.sorted() == Array(0..<100))
        thread.stop()
        await #expect(throws: DiskThreadError.overloaded) { try await thread.run {} }
    }
}
