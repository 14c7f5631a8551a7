import Core
import Crypto
import NIOSSL
import SwiftASN1
import Synchronization
import X509

/// The certificate, trusted CAs and TLS contexts with which one node authenticates to its peers.
///
/// A node with `CLUSTER_SECRET`, the shared secret from which the CA's key is derived, issues its
/// own certificate. It renews it after half of its lifetime, or if it was issued while the clock
/// was ahead, because peers would reject it as not yet valid. A node with a join token gets its
/// certificate from a coordinator (enrolment): see ``Credential``. A new certificate does not
/// affect established connections.
package final class NodeCertificates: Sendable {
    struct Contexts: Sendable {
        var client: NIOSSLContext
        var server: NIOSSLContext
        /// Serves joining nodes. `nil` unless this node has `CLUSTER_SECRET`.
        var enrolment: NIOSSLContext?
        /// Before this time the certificate looks issued in the future, and is due for renewal.
        var useFrom: WallTime
        var renewAt: WallTime
        var expiry: WallTime

        func isDue(at now: WallTime) -> Bool { now < useFrom || renewAt <= now }
    }

    private struct State {
        var contexts: Contexts?
        var authorities: [TrustedAuthority]
        var credential: Credential?
        /// The reason that a joining node has not obtained a new certificate.
        var enrolmentFailure = "no coordinator has been contacted yet"
    }

    package let identity: PeerIdentity
    let clocks: any Clocks
    /// One CA for each secret; empty on a node with a join token.
    private let issuers: [ClusterAuthority]
    private let lifetime: Int64
    private let state: Mutex<State>

    /// - Parameters:
    ///   - secrets: One or two values of `CLUSTER_SECRET`, of at least 32 bytes each. The first
    ///     issues this node's certificate, and all are trusted. To rotate the secret, give all
    ///     nodes `[old, new]`, then `[new, old]`, then `[new]`.
    package convenience init(
        identity: PeerIdentity, secrets: [[UInt8]], clocks: any Clocks = SystemClocks()
    ) throws(TrustError) {
        try self.init(
            identity: identity, secrets: secrets, clocks: clocks,
            lifetime: ClusterAuthority.lifetime)
    }

    init(
        identity: PeerIdentity, secrets: [[UInt8]], clocks: any Clocks, lifetime: Int64
    ) throws(TrustError) {
        guard !secrets.isEmpty, secrets.count <= WireLimits.secretsMax else {
            throw .badSecret(
                "\(secrets.count) CLUSTER_SECRETs are given; at most \(WireLimits.secretsMax) are allowed"
            )
        }
        self.identity = identity
        self.clocks = clocks
        self.lifetime = lifetime
        var issuers: [ClusterAuthority] = []
        for secret in secrets { issuers.append(try ClusterAuthority(secret: secret)) }
        self.issuers = issuers
        state = Mutex(State(authorities: issuers.map(\.trusted)))
        _ = try contexts()
    }

    /// Creates the state of a node with a join token. It has no certificate until ``install(_:)``.
    package init(joining identity: PeerIdentity, clocks: any Clocks = SystemClocks()) {
        self.identity = identity
        self.clocks = clocks
        lifetime = ClusterAuthority.lifetime
        issuers = []
        state = Mutex(State(authorities: []))
    }

    /// The CAs against which peers' certificates are verified.
    var authorities: [TrustedAuthority] { state.withLock { $0.authorities } }

    /// The fingerprint of the CA that issues this node's certificate; `nil` before it has one.
    package var fingerprint: String? { authorities.first?.fingerprint }

    /// When the certificate for new connections expires; `nil` before a joining node has one. A
    /// node with the secret first renews a certificate that is due, as it would for a connection.
    package var expiry: WallTime? { (try? contexts())?.expiry }

    /// Returns the TLS contexts for a new connection. A node with the secret first renews its
    /// certificate if that is due.
    ///
    /// - Throws: ``TrustError/notEnrolled(_:)`` before a joining node has a certificate.
    func contexts() throws(TrustError) -> Contexts {
        let now = clocks.wall
        return try state.withLock { state throws(TrustError) -> Contexts in
            if let contexts = state.contexts, issuers.isEmpty || !contexts.isDue(at: now) {
                return contexts
            }
            guard let issuer = issuers.first else { throw .notEnrolled(state.enrolmentFailure) }
            let made = try make(issuer, now: now)
            state.contexts = made
            return made
        }
    }

    private func make(_ issuer: ClusterAuthority, now: WallTime) throws(TrustError) -> Contexts {
        let key = P256.Signing.PrivateKey()
        let leaf = try issuer.certify(
            identity, publicKey: Certificate.PublicKey(key.publicKey), now: now,
            lifetime: lifetime)
        return try TLSContexts(
            leaf: try DERBytes.of(leaf), key: Array(key.derRepresentation),
            authority: try DERBytes.of(try issuer.ownCertificate())
        ).contexts(
            mayEnrol: true, useFrom: ClusterAuthority.useFrom(issuedAt: now),
            renewAt: WallTime(milliseconds: now.milliseconds + max(0, lifetime / 2)),
            expiry: WallTime(milliseconds: now.milliseconds + lifetime))
    }

    // MARK: Joining nodes

    /// The installed credential; `nil` before the first one, and on nodes with the secret.
    package var credential: Credential? { state.withLock { $0.credential } }

    /// Whether to request a certificate, because there is none yet or it is due for renewal.
    package var isDue: Bool {
        let now = clocks.wall
        return state.withLock { $0.contexts?.isDue(at: now) ?? true }
    }

    /// A warning for the operator if a joining node's renewal is overdue; `nil` otherwise.
    package var problem: String? {
        let now = clocks.wall
        return state.withLock { state in
            guard issuers.isEmpty, let renewAt = state.contexts?.renewAt,
                now.milliseconds - renewAt.milliseconds >= WireLimits.renewalDelayMax
            else { return nil }
            return
                "its certificate can't be renewed and expires within hours: \(state.enrolmentFailure)"
        }
    }

    /// Records why no new certificate was obtained, for ``TrustError/notEnrolled(_:)`` and
    /// ``problem``.
    package func recordEnrolmentFailure(_ reason: String) {
        state.withLock { $0.enrolmentFailure = reason }
    }

    /// Validates and installs a credential, either newly issued by a coordinator or read from disk.
    ///
    /// - Throws: ``TrustError/badCredential(_:)``, in which case the previous one stays in use.
    package func install(_ credential: Credential) throws(TrustError) {
        precondition(issuers.isEmpty, "a node with the secret issues its own certificate")
        let parsed = try ParsedCredential(credential, of: identity)
        let contexts = try TLSContexts(
            leaf: credential.certificate, key: credential.key,
            authority: credential.authorities[0]
        ).contexts(
            mayEnrol: false, useFrom: parsed.useFrom, renewAt: parsed.renewAt, expiry: parsed.expiry
        )
        state.withLock { state in
            state.contexts = contexts
            state.authorities = parsed.authorities
            state.credential = credential
        }
    }

    /// Whether to keep the current certificate: it has not expired, and `credential` is not valid
    /// yet because the issuing coordinator's clock was ahead.
    package func isBetter(than credential: Credential) throws(TrustError) -> Bool {
        let now = clocks.wall
        let next = try ParsedCredential(credential, of: identity)
        guard let present = self.credential, now < next.validFrom else { return false }
        return now < (try ParsedCredential(present, of: identity)).expiry
    }

    /// Validates a credential as ``install(_:)`` does, without installing it.
    package func check(_ credential: Credential) throws(TrustError) {
        _ = try ParsedCredential(credential, of: identity)
    }

    /// The fingerprints of the trusted CAs; empty before a joining node has a certificate.
    package var trustedFingerprints: [String] { authorities.map(\.fingerprint) }

    /// Issues a certificate to another node. The caller must have authorized the request.
    ///
    /// - Returns: The certificate and those of the CAs to trust, DER-encoded.
    func issue(
        _ identity: PeerIdentity, publicKey: Certificate.PublicKey
    ) throws(TrustError) -> (certificate: [UInt8], authorities: [[UInt8]]) {
        guard let issuer = issuers.first else {
            throw .badSecret("a node without CLUSTER_SECRET issues no certificates")
        }
        let leaf = try issuer.certify(
            identity, publicKey: publicKey, now: clocks.wall, lifetime: lifetime)
        var authorities: [[UInt8]] = []
        for issuer in issuers { authorities.append(try DERBytes.of(try issuer.ownCertificate())) }
        return (try DERBytes.of(leaf), authorities)
    }
}

enum DERBytes {
    static func of(_ certificate: Certificate) throws(TrustError) -> [UInt8] {
        do {
            var serializer = DER.Serializer()
            try serializer.serialize(certificate)
            return serializer.serializedBytes
        } catch {
            throw .certificateFailed("\(error)")
        }
    }
}

/// Builds NIOSSL contexts from a certificate, its key and its CA's certificate, all DER-encoded.
private struct TLSContexts {
    let leaf: [UInt8]
    let key: [UInt8]
    let authority: [UInt8]

    /// - Parameter mayEnrol: Also builds the context with which this node serves joining nodes.
    func contexts(
        mayEnrol: Bool, useFrom: WallTime, renewAt: WallTime, expiry: WallTime
    ) throws(TrustError) -> NodeCertificates.Contexts {
        do {
            let leaf = try NIOSSLCertificate(bytes: leaf, format: .der)
            let authority = try NIOSSLCertificate(bytes: authority, format: .der)
            let key = NIOSSLPrivateKeySource.privateKey(
                try NIOSSLPrivateKey(bytes: key, format: .der))
            let roots = NIOSSLTrustRoots.certificates([authority])
            var server = TLSConfiguration.makeServerConfiguration(
                certificateChain: [.certificate(leaf)], privateKey: key)
            Self.harden(&server, roots)
            var client = TLSConfiguration.makeClientConfiguration()
            client.certificateChain = [.certificate(leaf)]
            client.privateKey = key
            Self.harden(&client, roots)
            var contexts = NodeCertificates.Contexts(
                client: try NIOSSLContext(configuration: client),
                server: try NIOSSLContext(configuration: server), useFrom: useFrom,
                renewAt: renewAt, expiry: expiry)
            if mayEnrol {
                // A joining node knows only the CA's fingerprint, so the chain includes the CA.
                var enrolment = TLSConfiguration.makeServerConfiguration(
                    certificateChain: [.certificate(leaf), .certificate(authority)],
                    privateKey: key)
                enrolment.minimumTLSVersion = .tlsv13
                enrolment.applicationProtocols = [EnrolmentChannel.alpn]
                contexts.enrolment = try NIOSSLContext(configuration: enrolment)
            }
            return contexts
        } catch {
            throw .certificateFailed("\(error)")
        }
    }

    private static func harden(_ configuration: inout TLSConfiguration, _ roots: NIOSSLTrustRoots) {
        configuration.minimumTLSVersion = .tlsv13
        configuration.applicationProtocols = [Handshake.alpn]
        // Both sides must present a certificate, which `CertificateCheck` verifies.
        configuration.certificateVerification = .noHostnameVerification
        configuration.trustRoots = roots
    }
}

/// The reason that a node has no usable certificate.
package enum TrustError: Error, Hashable, Sendable, CustomStringConvertible {
    /// `CLUSTER_SECRET` is missing or unusable, for example too short. The operator must set it.
    case badSecret(String)
    /// A joining node is still waiting for its first certificate.
    case notEnrolled(String)
    /// A newly issued or stored credential is unusable, so the node requests another.
    case badCredential(String)
    /// The X.509 or TLS library returned an error, which indicates a bug.
    case certificateFailed(String)

    package var description: String {
        switch self {
        case .badSecret(let text): text
        case .notEnrolled(let reason): "this node has none yet (\(reason))"
        case .badCredential(let text): "the certificate can't be used: \(text)"
        case .certificateFailed(let reason): "cannot create a certificate: \(reason)"
        }
    }
}
