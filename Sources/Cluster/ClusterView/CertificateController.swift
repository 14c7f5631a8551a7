import Core
import Foundation
import Logging
import Messages
import NIOCore
import Wire

/// Obtains the certificate of a node without `CLUSTER_SECRET`, and renews it after half of its
/// lifetime. The node authenticates with its current certificate, or with its join token. It runs
/// until cancelled, and retries after failures.
package struct CertificateController: Sendable {
    package typealias TokenSource = @Sendable () async throws -> JoinToken

    package struct Configuration: Sendable {
        package var nodeName: String
        /// `nil` if the node can only renew the certificate that is stored on disk.
        package var token: JoinToken?
        /// Fetches the current token, in place of a fixed one.
        package var tokenSource: TokenSource?
        package var file: CredentialFile

        package init(
            nodeName: String, token: JoinToken?, tokenSource: TokenSource? = nil,
            file: CredentialFile
        ) {
            self.nodeName = nodeName
            self.token = token
            self.tokenSource = tokenSource
            self.file = file
        }
    }

    private let configuration: Configuration
    private let certificates: NodeCertificates
    private let client: EnrolmentClient
    private let addresses: AddressBook
    private let seeds: @Sendable () async -> [String]
    private let clocks: any Clocks
    private let logger: Logger

    /// Installs the certificate that is stored on disk, if there is one.
    ///
    /// - Parameters:
    ///   - addresses: Lists the coordinators once the node has had contact with the leader.
    ///   - seeds: Addresses of coordinators, by discovery.
    package init(
        _ configuration: Configuration, certificates: NodeCertificates, client: EnrolmentClient,
        addresses: AddressBook, clocks: any Clocks, logger: Logger,
        seeds: @escaping @Sendable () async -> [String]
    ) {
        self.configuration = configuration
        self.certificates = certificates
        self.client = client
        self.addresses = addresses
        self.seeds = seeds
        self.clocks = clocks
        self.logger = logger
        guard let stored = configuration.file.read() else { return }
        do throws(TrustError) {
            try certificates.install(stored)
        } catch {
            logger.warning(
                "the stored node certificate is unusable", metadata: ["error": "\(error)"])
        }
    }

    /// Until cancelled.
    package func run() async {
        var backoff = ClusterViewLimits.enrolmentBackoff
        var lastReason = ""
        while !Task.isCancelled {
            guard certificates.isDue else {
                backoff.reset()
                lastReason = ""
                try? await clocks.tick(every: ClusterViewLimits.renewalCheckPause)
                continue
            }
            let outcome = await attempt(isRetry: !lastReason.isEmpty)
            if let reason = outcome.reason {
                certificates.recordEnrolmentFailure(reason)
                if reason != lastReason {
                    logger.warning(
                        "cannot obtain a node certificate", metadata: ["reason": "\(reason)"])
                    lastReason = reason
                }
            }
            if outcome.reason == nil, certificates.isDue {
                // The clocks differ by more than half an hour, so another certificate would be due
                // at once too.
                logger.warning(
                    "the new node certificate is already due for renewal: compare the clocks")
                try? await clocks.sleep(for: ClusterViewLimits.clockSkewPause)
                continue
            }
            // A final refusal needs an operator, so an early retry would not help.
            let delay = outcome.isFinal ? backoff.maximum : backoff.current
            backoff.increase()
            var random = Randomness.system
            try? await clocks.sleep(for: Backoff.equalJitter(delay, using: &random))
        }
    }

    private struct Outcome {
        /// `nil`: a new certificate is in use.
        var reason: String?
        var isFinal = false
    }

    /// A token from a source is fetched for each attempt, so a refused node picks up its
    /// replacement. A renewal first tries the certificate alone.
    private func attempt(isRetry: Bool) async -> Outcome {
        guard let source = configuration.tokenSource else {
            return await tryCoordinators(configuration.token)
        }
        let hasCertificate = certificates.credential != nil
        var token: JoinToken?
        var failure: String?
        if isRetry || !hasCertificate {
            do { token = try await source() } catch { failure = "no join token: \(error)" }
        }
        guard token != nil || hasCertificate else { return Outcome(reason: failure) }
        let reason = await tryCoordinators(token).reason
        // No refusal is final: the coordinators replace the token without an operator.
        return Outcome(reason: reason.map { $0 + (failure.map { "; \($0)" } ?? "") })
    }

    /// Tries each known coordinator, and each leader that they redirect to, once.
    private func tryCoordinators(_ token: JoinToken?) async -> Outcome {
        // Discovery may list only the coordinators that existed when this node started.
        let found = await seeds()
        var waiting = addresses.coordinators + found
        if waiting.isEmpty {
            return Outcome(reason: "discovery finds no coordinator")
        }
        var tried: Set<String> = []
        var outcome = Outcome(reason: "")
        while let address = waiting.first, tried.count < ClusterViewLimits.enrolmentAddressesMax {
            waiting.removeFirst()
            guard tried.insert(address).inserted else { continue }
            let (response, leader) = await requestCertificate(address, token)
            guard let reason = response.reason else { return response }
            if let leader { waiting.insert(leader, at: 0) }
            // A final refusal by the leader outranks the errors from unreachable coordinators.
            if response.isFinal { return response }
            let texts = [outcome.reason ?? "", reason].filter { !$0.isEmpty }
            outcome.reason = texts.joined(separator: "; ")
        }
        return outcome
    }

    /// - Returns: The outcome, and the address of the leader to try instead, if any.
    private func requestCertificate(_ address: String, _ token: JoinToken?) async -> (
        Outcome, leader: String?
    ) {
        var last = Outcome(
            reason: "no join token or certificate to authenticate with: set JOIN_TOKEN")
        for proof in proofs(token) {
            do {
                let key = try EnrolmentKey(existingKey: certificates.credential?.key)
                let reply = try await client.requestCertificate(
                    address, request(key, proof), trusted: trusted(token))
                if reply.refusal.isEmpty {
                    try install(reply, key)
                    return (Outcome(reason: nil), nil)
                }
                let reason = "\(address): \(reply.refusal)"
                last = Outcome(reason: reason, isFinal: reply.isFinal)
                if !reply.leader.isEmpty { return (last, reply.leader) }
            } catch {
                last = Outcome(reason: "\(error)")
            }
        }
        return (last, nil)
    }

    private func proofs(_ token: JoinToken?) -> [ProtoCertificateRequest.OneOf_Proof] {
        var proofs: [ProtoCertificateRequest.OneOf_Proof] = []
        if let credential = certificates.credential {
            proofs.append(.certificate(Data(credential.certificate)))
        }
        if let token {
            proofs.append(
                .token(
                    .with {
                        $0.id = Data(token.id)
                        $0.secret = Data(token.secret)
                    }))
        }
        return proofs
    }

    private func trusted(_ token: JoinToken?) -> Set<String> {
        Set(certificates.trustedFingerprints + [token?.fingerprint].compactMap { $0 })
    }

    private func request(
        _ key: EnrolmentKey, _ proof: ProtoCertificateRequest.OneOf_Proof
    ) -> ProtoCertificateRequest {
        .with {
            $0.node = certificates.identity.node.data
            $0.role = ProtoRole(certificates.identity.role)
            $0.nodeName = configuration.nodeName
            $0.signingRequest = Data(key.signingRequest)
            $0.proof = proof
        }
    }

    /// Writes the certificate to disk before using it, so that it survives a restart.
    private func install(_ reply: ProtoCertificateReply, _ key: EnrolmentKey) throws {
        guard let cluster = ClusterID(bytes: reply.cluster) else { throw EnrolmentError.malformed }
        let credential = Credential(
            key: key.bytes, certificate: Array(reply.certificate),
            authorities: reply.authorities.map { Array($0) }, cluster: cluster,
            sealKeys: reply.secretEncryptionKeys.map { Array($0) })
        try certificates.check(credential)
        if try certificates.isBetter(than: credential) {
            throw TrustError.badCredential(
                "it is not valid yet, so the coordinator's clock is ahead: compare the clocks")
        }
        try configuration.file.write(credential)
        try certificates.install(credential)
        logger.notice("node certificate received", metadata: ["cluster": "\(cluster)"])
    }
}
