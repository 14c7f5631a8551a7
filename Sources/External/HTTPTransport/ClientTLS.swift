import NIOSSL

/// How a client verifies an HTTPS endpoint: against the system's CAs and a private one.
package struct ClientTLS: Sendable {
    package var privateCAs: [NIOSSLCertificate] = []
    package var verifiesName = true
    /// Off only for `mc --insecure`.
    package var verifiesCertificate = true

    package init() {}

    package init(trusting pem: String) throws {
        privateCAs = try NIOSSLCertificate.fromPEMBytes(Array(pem.utf8))
    }

    package var configuration: TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        // The library's default leaves out P-521 and Ed25519, which a gateway can serve.
        configuration.verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
            .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256,
            .rsaPkcs1Sha384, .rsaPkcs1Sha512,
        ]
        configuration.additionalTrustRoots = privateCAs.isEmpty ? [] : [.certificates(privateCAs)]
        configuration.certificateVerification =
            verifiesName ? .fullVerification : .noHostnameVerification
        if !verifiesCertificate { configuration.certificateVerification = .none }
        return configuration
    }
}
