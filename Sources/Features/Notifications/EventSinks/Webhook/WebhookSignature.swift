import Core
import Delivery
import S3Base

/// Symmetric signatures of the Standard Webhooks specification.
package struct WebhookSignature: Sendable {
    package static let secretName = "signing-secret"
    private static let prefix = "whsec_"

    private let keys: [[UInt8]]

    package static func newSecret() -> String {
        prefix + Base64.encode(Randomness.system.bytes(32))
    }

    /// - Parameter secrets: One, or two separated by white space during a rotation.
    init(secrets: String) throws(InvalidTarget) {
        let words = secrets.split(whereSeparator: \.isWhitespace)
        keys = words.filter { $0.hasPrefix(Self.prefix) }
            .compactMap { Base64.decode(String($0.dropFirst(Self.prefix.count))) }
            .filter { (24...64).contains($0.count) }
        guard keys.count == words.count, (1...2).contains(keys.count) else {
            throw InvalidTarget(
                "\(Self.secretName) must be \(Self.prefix) followed by 24 to 64 bytes in base64, "
                    + "or two such secrets separated by a space")
        }
    }

    func headers(for message: EventMessage, unixSeconds: Int) -> [(String, String)] {
        let signed = Array("\(message.id).\(unixSeconds).".utf8) + message.body
        let signatures = keys.map { "v1," + Base64.encode(HMACSHA256.of(signed, key: $0)) }
        return [
            ("webhook-id", message.id), ("webhook-timestamp", "\(unixSeconds)"),
            ("webhook-signature", signatures.joined(separator: " ")),
        ]
    }
}
