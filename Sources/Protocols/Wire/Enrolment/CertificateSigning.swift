import Core
import Crypto
import Foundation
import Messages
import SwiftASN1
import X509

/// A joining node's private key, and the certificate signing request that it sends to a
/// coordinator. Enrolment is how a node without `CLUSTER_SECRET` obtains or renews its certificate.
package struct EnrolmentKey: Sendable {
    /// P-256 private key, DER.
    package let bytes: [UInt8]
    /// PKCS#10, DER.
    package let signingRequest: [UInt8]

    /// - Parameter existingKey: The node's existing key. If it is `nil`, a new key is generated.
    package init(existingKey: [UInt8]? = nil) throws(TrustError) {
        do {
            let key =
                try existingKey.map { try P256.Signing.PrivateKey(derRepresentation: $0) }
                ?? P256.Signing.PrivateKey()
            let request = try CertificateSigningRequest(
                version: .v1, subject: try DistinguishedName { CommonName("dstorage node") },
                privateKey: Certificate.PrivateKey(key),
                attributes: CertificateSigningRequest.Attributes())
            var serializer = DER.Serializer()
            try serializer.serialize(request)
            bytes = Array(key.derRepresentation)
            signingRequest = serializer.serializedBytes
        } catch {
            throw .badCredential("its key can't be used: \(error)")
        }
    }
}

/// The identity and public key for which a joining node requests a certificate. Creating one runs
/// the checks that a coordinator can make without the catalogue (the cluster's metadata).
package struct EnrolmentClaim: Sendable {
    package let identity: PeerIdentity
    let publicKey: Certificate.PublicKey

    /// - Throws: ``EnrolmentRefusal`` with the reason.
    package init(_ request: ProtoCertificateRequest) throws(EnrolmentRefusal) {
        guard let node = NodeID(bytes: request.node), let role = request.role.nodeRole else {
            throw EnrolmentRefusal("the request names no node")
        }
        guard role != .coordinator else {
            throw EnrolmentRefusal(
                "coordinators cannot join with a token: they need CLUSTER_SECRET")
        }
        guard
            let signing = try? CertificateSigningRequest(
                derEncoded: Array(request.signingRequest)),
            signing.publicKey.isValidSignature(signing.signature, for: signing)
        else { throw EnrolmentRefusal("the signing request is damaged or not signed by its key") }
        identity = PeerIdentity(node: node, role: role)
        publicKey = signing.publicKey
    }
}

/// The reason that a coordinator refuses a certificate, worded for the operators of both nodes.
package struct EnrolmentRefusal: Error, Equatable, CustomStringConvertible {
    package let text: String

    package init(_ text: String) { self.text = text }

    package var description: String { text }
}

extension NodeCertificates {
    /// Throws unless this cluster issued `certificate` for the claimed node and key. The
    /// certificate may have expired. The caller must check that the node has not been removed from
    /// the cluster.
    package func checkRenewal(
        _ claim: EnrolmentClaim, previous certificate: Data
    ) throws(EnrolmentRefusal) {
        guard let old = try? Certificate(derEncoded: Array(certificate)),
            authorities.contains(where: { $0.issued(old) })
        else {
            throw EnrolmentRefusal(
                "the certificate to be renewed was not issued by this cluster: give the node a join token"
            )
        }
        guard CertificateName.identity(in: old) == claim.identity, old.publicKey == claim.publicKey
        else {
            throw EnrolmentRefusal("the certificate to be renewed belongs to another node or key")
        }
    }

    /// Issues the claimed certificate and builds the reply. The caller must have authorized the
    /// claim.
    ///
    /// - Parameter secretEncryptionKeys: For a gateway, the keys that encrypt the secrets of access
    ///   keys.
    package func reply(
        to claim: EnrolmentClaim, cluster: ClusterID, secretEncryptionKeys: [[UInt8]]
    ) throws(TrustError) -> ProtoCertificateReply {
        let issued = try issue(claim.identity, publicKey: claim.publicKey)
        return .with {
            $0.certificate = Data(issued.certificate)
            $0.authorities = issued.authorities.map { Data($0) }
            $0.cluster = Data(cluster.bytes)
            $0.secretEncryptionKeys = secretEncryptionKeys.map { Data($0) }
        }
    }
}
