import S3
import Testing

/// The expected values are those of the AWS SDK for Python.
struct XXHashTests {
    @Test(arguments: [
        (ChecksumAlgorithm.xxhash64, "70bbN1HY6Zk=", "TPde5yzY9Mw="),
        (.xxhash3, "LQaABTjTlMI=", "QsI67q2WdQ0="),
        (.xxhash128, "maoG0wFHmNhgAcMkRo1Jfw==", "VBgsWLuxM3xCwjrurZZ1DQ=="),
    ])
    func `xxHash does not depend on how the input is split`(
        algorithm: ChecksumAlgorithm, empty: String, long: String
    ) {
        #expect(ChecksumHasher.of([], algorithm).text == empty)
        let bytes = (0..<100_000).map { UInt8($0 % 251) }
        for size in [7, 256, 1023, 1024, 1025, 16384, bytes.count] {
            var hasher = ChecksumHasher(algorithm)
            for start in stride(from: 0, to: bytes.count, by: size) {
                bytes[start...].prefix(size).withUnsafeBytes { hasher.update($0) }
            }
            let sum = hasher.finish()
            #expect(sum.text == long, "pieces of \(size)")
        }
    }
}
