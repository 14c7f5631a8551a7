import Core
import Crypto
import Foundation
import SwiftASN1
import X509

/// The trust material of a node that joined with a token and has no `CLUSTER_SECRET`: its private
/// key, the certificate that a coordinator issued for it, and the CAs to trust.
package struct Credential: Sendable, Equatable, Codable {
    /// P-256 private key, DER.
    package var key: [UInt8]
    /// X.509, DER.
    package var certificate: [UInt8]
    /// Certificates of the authorities to trust, the issuer first; X.509, DER.
    package var authorities: [[UInt8]]
    package var cluster: ClusterID
    /// On gateways, the keys that encrypt the secrets of access keys, the current one first.
    /// Elsewhere they are called `secretEncryptionKeys`; this name must stay, because it is a
    /// stored JSON field of `certificate.json`.
    package var sealKeys: [[UInt8]]

    package init(
        key: [UInt8], certificate: [UInt8], authorities: [[UInt8]], cluster: ClusterID,
        sealKeys: [[UInt8]]
    ) {
        self.key = key
        self.certificate = certificate
        self.authorities = authorities
        self.cluster = cluster
        self.sealKeys = sealKeys
    }
}

/// A parsed and validated ``Credential``, as ``NodeCertificates`` uses it.
struct ParsedCredential {
    let leaf: Certificate
    let authorities: [TrustedAuthority]
    /// Peers accept the certificate from `validFrom` until `expiry`.
    let validFrom: WallTime
    let expiry: WallTime
    /// The node requests a new certificate before `useFrom`, when this one seems to be issued in
    /// the future, and from `renewAt` on.
    let useFrom: WallTime
    let renewAt: WallTime

    /// - Throws: ``TrustError/badCredential(_:)`` if the credential is corrupt, belongs to another
    ///   node, or was not issued by the CA that it names. An expired one is accepted, because it
    ///   can be renewed.
    init(_ credential: Credential, of identity: PeerIdentity) throws(TrustError) {
        guard (1...WireLimits.secretsMax).contains(credential.authorities.count) else {
            throw .badCredential("it names no authority")
        }
        let key: P256.Signing.PrivateKey
        do {
            leaf = try Certificate(derEncoded: credential.certificate)
            key = try P256.Signing.PrivateKey(derRepresentation: credential.key)
        } catch {
            throw .badCredential("it cannot be read: \(error)")
        }
        var authorities: [TrustedAuthority] = []
        for bytes in credential.authorities {
            guard let certificate = try? Certificate(derEncoded: bytes) else {
                throw .badCredential("an authority's certificate cannot be read")
            }
            authorities.append(try TrustedAuthority(certificate: certificate))
        }
        self.authorities = authorities
        guard authorities[0].issued(leaf) else {
            throw .badCredential("the certificate was not issued by the authority that it names")
        }
        guard leaf.publicKey == Certificate.PublicKey(key.publicKey) else {
            throw .badCredential("the certificate is for another key")
        }
        guard CertificateName.identity(in: leaf) == identity else {
            throw .badCredential("the certificate belongs to another node")
        }
        expiry = WallTime(
            milliseconds: Int64(leaf.notValidAfter.timeIntervalSince1970 * 1000))
        validFrom = WallTime(
            milliseconds: Int64(leaf.notValidBefore.timeIntervalSince1970 * 1000))
        let issuedAt = WallTime(milliseconds: validFrom.milliseconds + ClusterAuthority.backdate)
        useFrom = ClusterAuthority.useFrom(issuedAt: issuedAt)
        let lifetime = expiry.milliseconds - issuedAt.milliseconds
        renewAt = WallTime(milliseconds: expiry.milliseconds - lifetime / 2)
    }
}

/// Stores a ``Credential`` as `certificate.json` in the data directory, readable only by its owner.
package struct CredentialFile: Sendable {
    private let path: String

    package init(path: String) { self.path = path }

    /// - Returns: `nil` if the file is missing or corrupt. The node then uses its join token again.
    package func read() -> Credential? {
        guard let bytes = FileManager.default.contents(atPath: path) else { return nil }
        return try? JSONDecoder().decode(Credential.self, from: bytes)
    }

    /// Replaces the file. The new contents are durable when this returns.
    package func write(_ credential: Credential) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys]
        try DurableFile.replace(path, with: Array(try encoder.encode(credential)))
    }
}
