/// Where the admin API lives, on every gateway. All requests are signed (SigV4, service `s3`) by
/// the root key, or by an IAM principal with admin rights.
///
/// | request | body | answer |
/// |---|---|---|
/// | `GET /-/admin/v1/status` | – | ``ClusterReport`` |
/// | `GET /-/admin/v1/keys` | – | ``AccessKeyList`` |
/// | `POST /-/admin/v1/keys` | ``NewAccessKey`` | ``CreatedAccessKey``, the secret this once |
/// | `POST /-/admin/v1/keys/{id}/enable`, `…/disable` | – | 204 |
/// | `PUT /-/admin/v1/keys/{id}/expiry` | ``AccessKeyExpiry`` | 204 |
/// | `DELETE /-/admin/v1/keys/{id}/expiry` | – | 204 |
/// | `DELETE /-/admin/v1/keys/{id}` | – | 204 |
/// | `POST /-/admin/v1/keys/reseal` | – | ``ResealedAccessKeys`` |
/// | `POST /-/admin/v1/nodes/{label or UUID}/drain`, `…/undrain` | – | 204 |
/// | `POST /-/admin/v1/nodes/{label or UUID}/remove`, `…/remove?force` | – | 204: for ever |
/// | `GET /-/admin/v1/tokens` | – | ``JoinTokenList`` |
/// | `POST /-/admin/v1/tokens` | ``NewJoinToken`` | ``CreatedJoinToken``, the token this once |
/// | `DELETE /-/admin/v1/tokens/{id}` | – | 204: revoked, and still listed |
/// | `GET /-/admin/v1/hold` | – | ``HoldStatus`` |
/// | `POST /-/admin/v1/hold` | ``NewHold`` | ``HoldStatus`` |
/// | `DELETE /-/admin/v1/hold` | – | ``ReleasedHold`` |
/// | `POST /-/admin/v1/hold/accept-rollback` | – | ``HoldStatus`` |
/// | `GET /-/admin/v1/upgrade` | – | ``UpgradeReport`` |
/// | `POST /-/admin/v1/upgrade/finalize` | – | ``UpgradeReport`` |
///
/// Bodies are JSON. An error is S3's XML with S3's status, as everywhere on the port.
package enum AdminPaths {
    package static let root = "/-/admin/v1"
    package static let status = root + "/status"
    package static let keys = root + "/keys"
    package static let reseal = keys + "/reseal"
    package static let tokens = root + "/tokens"
    package static let nodes = root + "/nodes"
    package static let hold = root + "/hold"
    package static let acceptRollback = hold + "/accept-rollback"
    package static let upgrade = root + "/upgrade"
    package static let finalizeUpgrade = upgrade + "/finalize"

    package static func key(_ id: String) -> String { keys + "/" + segment(id) }
    package static func node(_ name: String) -> String { nodes + "/" + segment(name) }
    package static func token(_ id: String) -> String { tokens + "/" + segment(id) }
    package static func enable(_ id: String) -> String { key(id) + "/enable" }
    package static func disable(_ id: String) -> String { key(id) + "/disable" }
    package static func expiry(_ id: String) -> String { key(id) + "/expiry" }

    /// Percent-encodes a name, so that a `/` or `?` in it cannot select another operation.
    static func segment(_ name: String) -> String {
        name.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isUnreserved =
                byte < 0x80
                && (character.isLetter || character.isNumber || "-._~".contains(character))
            if isUnreserved { return String(character) }
            return (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}
