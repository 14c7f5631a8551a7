import Core
import Testing

@Suite struct HMACTests {
    /// The digests are those of Python's `hmac`.
    @Test(arguments: [
        (0, "eb08c1f56d5ddee07f7bdf80468083da06b64cf4fac64fe3a90883df5feacae4"),
        (32, "22bba2334cb3df6a3f8eeaa60e1dead3f5806189047cbd7f38941cffbfe979b4"),
        (64, "1f0f5ab0e94dd93e8396341927e03bd9767e94f58ef0417e892619074d058eba"),
        (65, "5e7054f27681c4344b10e3359059fff5f97544686c3d64e0dc0283d0f4524ade"),
        (131, "4d23fbaefa37dfdeae330fa18600c33d324708a258b32623108f0da230039554"),
    ])
    func `a key may be shorter or longer than a block`(keyBytes: Int, digest: String) {
        let key = [UInt8](repeating: 0xAA, count: keyBytes)
        #expect(Hex.encode(HMACSHA256.of("message".utf8, key: key)) == digest)
    }
}
