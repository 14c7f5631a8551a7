import Access
import AdminAPI
import Core
import Messages
import S3

extension AccessKeys {
    /// Generates a key: the record for the catalogue, and the id and secret for the client. As in
    /// AWS, the id has 20 characters and the secret 40, which are about 80 and 236 random bits.
    package func issue(
        _ request: NewAccessKey, now: WallTime
    ) throws(S3Error) -> (stored: ProtoAccessKey, created: CreatedAccessKey) {
        try AdminLabel.check(request.label)
        let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")
        let all = letters + Array("abcdefghijklmnopqrstuvwxyz0189+/")
        var created = CreatedAccessKey(
            id: "DSTK" + Self.random(16, of: letters), secret: Self.random(40, of: all))
        if let seconds = request.expiresSeconds {
            created.expiresMilliseconds = try Self.expiry(inSeconds: seconds, from: now)
        }
        let nonce = Randomness.system.bytes(BlockCipher.nonceBytes)
        guard let encrypted = encrypt(secret: created.secret, id: created.id, nonce: nonce) else {
            throw S3Error(
                .notImplemented, "This gateway has no cluster secret, so it cannot create keys.")
        }
        let stored = ProtoAccessKey.with {
            $0.id = created.id
            $0.encryptedSecret = encrypted
            $0.isEnabled = true
            $0.label = request.label
            $0.expiresMs = created.expiresMilliseconds ?? 0
        }
        return (stored, created)
    }

    static func expiry(inSeconds seconds: Int64, from now: WallTime) throws(S3Error) -> Int64 {
        guard AccessKeyExpiry.secondsRange.contains(seconds) else {
            throw S3Error(.invalidRequest, "A key must expire in 1 second to 100 years.")
        }
        return now.milliseconds + seconds * 1000
    }

    private static func random(_ count: Int, of alphabet: [Character]) -> String {
        String((0..<count).map { _ in alphabet[Int.random(in: alphabet.indices)] })
    }
}
