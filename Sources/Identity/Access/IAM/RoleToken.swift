import Core
import Messages
import S3

/// The session token of a role or of a federated user.
///
/// ```
/// Base64 of: format (2) ‖ salt (24) ‖ AES-256-GCM(RoleSession) ‖ tag (16)
/// ```
///
/// Such a session may have rights that its holder's key lacks, so unlike a `SessionToken` it is
/// encrypted under a key that only gateways have: the one for the secrets of access keys.
struct RoleToken: Sendable {
    private static let format: UInt8 = 2
    private static let headerBytes = 1 + SessionToken.saltBytes

    private let keys: SessionKeys
    private let ciphertext: [UInt8]

    init(_ session: ProtoRoleSession, clusterKey: [UInt8], random: Randomness) throws(S3Error) {
        guard let plain: [UInt8] = try? session.serializedBytes() else {
            throw S3Error(.internalError, "The session cannot be encoded.")
        }
        keys = SessionKeys(header: [Self.format] + random.bytes(SessionToken.saltBytes))
        ciphertext = keys.encrypt(plain, under: clusterKey)
        guard text.utf8.count <= AccessLimits.roleTokenBytesMax else {
            throw S3Error(
                .validationError,
                "The session's policy and claims do not fit into a token of "
                    + "\(AccessLimits.roleTokenBytesMax) bytes.")
        }
    }

    init?(_ text: String) {
        guard text.utf8.count <= AccessLimits.roleTokenBytesMax, let bytes = Base64.decode(text),
            bytes.first == Self.format, bytes.count > Self.headerBytes + BlockCipher.tagBytes
        else { return nil }
        keys = SessionKeys(header: Array(bytes[..<Self.headerBytes]))
        ciphertext = Array(bytes[Self.headerBytes...])
    }

    var text: String { Base64.encode(keys.header + ciphertext) }

    var accessKey: String { keys.accessKey }

    func secret(clusterKey: [UInt8]) -> String { keys.secret(under: clusterKey) }

    /// - Returns: `nil` if the token was altered, or issued under another key.
    func decrypt(clusterKey: [UInt8]) -> ProtoRoleSession? {
        keys.decrypt(ciphertext, under: clusterKey)
            .flatMap { try? ProtoRoleSession(serializedBytes: $0) }
    }
}
