import Testing

@testable import MinIOVolume

struct LayoutTests {
    private let volume: TestVolume

    init() throws { volume = try TestVolume(width: 4) }

    private func expect(_ refusal: VolumeRefusal, of paths: [String]) {
        #expect(throws: refusal) { try VolumeLayout.inspect(paths) }
    }

    @Test func `half of a set is needed`() throws {
        #expect(try VolumeLayout.inspect([volume.root, volume.root + "/none"]) == nil)
        try volume.delete("0")
        try volume.write("1/.minio.sys/format.json", [0])
        let layout = try #require(try VolumeLayout.inspect(volume.paths.reversed()))
        #expect(layout.drives == volume.paths.suffix(2) && layout.warnings.count == 2)
        try volume.delete("2/.minio.sys")
        expect(.tooFewDrives(found: 1, of: 4), of: volume.paths)
    }

    @Test func `a drive counts once MinIO has finished healing it`() throws {
        func track(finished: UInt8) throws {
            for drive in 0..<3 {
                let map: [UInt8] = [0x81, 0xA8] + Array("Finished".utf8) + [finished]
                try volume.write("\(drive)/.minio.sys/buckets/.healing.bin", map)
            }
        }
        try track(finished: 0xC2)
        expect(.tooFewDrives(found: 1, of: 4), of: volume.paths)
        try track(finished: 0xC3)
        #expect(try VolumeLayout.inspect(volume.paths)?.warnings == [])
    }

    @Test func `other formats and deployments are refused`() throws {
        let other = try TestVolume(deployment: "other")
        expect(.mixedDeployments(volume.paths[0], other.paths[0]), of: volume.paths + other.paths)
        try other.write(
            "0/.minio.sys/format.json",
            Array(#"{"version":"1","format":"fs","fs":{"version":"3"}}"#.utf8))
        expect(.unknownFormat(drive: other.paths[0], format: "fs 1.3"), of: other.paths)
        try other.delete("0/.minio.sys/format.json")
        try other.write("0/.minio.sys/buckets/bucket/policy.json", [])
        expect(.unknownFormat(drive: other.paths[0], format: "no format.json"), of: other.paths)
        withExtendedLifetime(other) {}
    }

    @Test func `drives of several machines are needed together`() throws {
        expect(.tooFewDrives(found: 2, of: 4), of: volume.paths.suffix(2))
        for line in ["http://n{1...2}:9000/d{1...2}", "https://[::1]/d https://[::2]/d"] {
            try volume.putSystem("pool.bin", ["pls": [["cl": line]]])
            expect(.severalMachines(commandLine: line), of: volume.paths.suffix(2))
            #expect(try VolumeLayout.inspect(volume.paths)?.drives == volume.paths)
        }
        try volume.putSystem("pool.bin", ["pls": [["cl": "http://n:900{1...2}/d{1...2}"]]])
        #expect(try VolumeLayout.inspect(volume.paths)?.driveCount == 4)
    }

    @Test func `all pools are needed, and the newest write wins`() async throws {
        let second = try TestVolume(width: 2, format: VolumeLayout.reclaimedPrefix + "xl")
        try volume.putSystem("pool.bin", ["pls": [["cl": "/a"], ["cl": "/b"]]])
        expect(.missingPool(commandLine: "/a /b"), of: volume.paths)
        for key in ["a", "b"] { try volume.put(key) }
        for key in ["b", "c"] { try second.put(key, [TestVersion(seconds: 2, body: [7])]) }
        let layout = try #require(try VolumeLayout.inspect(second.paths + volume.paths))
        let store = VolumeStore(layout, staticKey: nil)
        #expect(try await store.keys() == ["a", "b", "c"])
        #expect(try await store.get("b") == [7])
        withExtendedLifetime(second) {}
    }
}
