import Core
import Foundation
import NIOSSL
import SwiftASN1

/// The paths of a certificate chain and its private key. They may name the same file.
package struct CertificateFiles: Equatable, Sendable {
    struct Contents: Equatable {
        let chain: PEMFile
        let key: PEMFile
    }

    package let chain: String
    package let key: String

    package init(chain: String, key: String) {
        self.chain = chain
        self.key = key
    }

    func read() throws(CertificateFileError) -> Contents {
        let chain = try PEMFile.read(chain)
        do {
            return Contents(chain: chain, key: try PEMFile.read(key))
        } catch var error {
            error.concernsKey = true
            throw error
        }
    }
}

/// A validated certificate chain and its key, ready to serve HTTPS.
package struct ServerCertificate: Sendable {
    /// A starting node has no previous certificate to serve, so it tolerates a CA whose clock is
    /// ahead by this much.
    private static let startLeewayMilliseconds: Int64 = 5 * 60_000

    let contents: CertificateFiles.Contents
    let context: NIOSSLContext
    let serialNumber: String
    /// The earliest expiry in the chain.
    let expiry: WallTime

    /// Reads and validates the files at start-up.
    package init(_ files: CertificateFiles, now: WallTime) throws(CertificateFileError) {
        try self.init(files.read(), now: now, leeway: Self.startLeewayMilliseconds)
    }

    /// - Parameter leeway: Milliseconds by which the start of the validity may be in the future.
    init(
        _ contents: CertificateFiles.Contents, now: WallTime, leeway: Int64 = 0
    ) throws(CertificateFileError) {
        let chain = try contents.chain.certificates()
        var expiry = WallTime(milliseconds: .max)
        for (index, certificate) in chain.enumerated() {
            let name =
                (index == 0 ? "the certificate" : "certificate \(index + 1) of the chain")
                + " in \(contents.chain.path)"
            guard let (start, end) = try? Self.validity(of: certificate) else {
                throw CertificateFileError(
                    text: "\(name) has malformed dates", advice: "have it issued again")
            }
            guard now <= end else {
                throw CertificateFileError(
                    text: "\(name) expired at \(Self.format(end))",
                    advice: "renew it, or correct this machine's clock")
            }
            guard start.milliseconds <= now.milliseconds + leeway else {
                throw CertificateFileError(
                    text: "\(name) is not valid before \(Self.format(start))",
                    advice: "wait until then, or correct this machine's clock", isTemporary: true)
            }
            expiry = min(expiry, end)
        }
        self.contents = contents
        self.expiry = expiry
        serialNumber = Hex.encode(chain[0].serialNumber)
        context = try Self.context(chain, contents)
    }

    static func format(_ time: WallTime) -> String {
        Date(timeIntervalSince1970: Double(time.milliseconds / 1000)).formatted(.iso8601)
    }

    private static func context(
        _ chain: [NIOSSLCertificate], _ contents: CertificateFiles.Contents
    ) throws(CertificateFileError) -> NIOSSLContext {
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.map { .certificate($0) },
            privateKey: .privateKey(try contents.key.privateKey()))
        configuration.minimumTLSVersion = .tlsv12
        configuration.cipherSuites = "ECDH+AESGCM:ECDH+CHACHA20"
        configuration.applicationProtocols = ["http/1.1"]
        // An idle client does not answer close_notify, and would delay the node's shutdown.
        configuration.shutdownTimeout = .zero
        do {
            return try NIOSSLContext(configuration: configuration)
        } catch NIOSSLError.failedToLoadPrivateKey {
            throw CertificateFileError(
                text: "the private key in \(contents.key.path) does not match the certificate in "
                    + contents.chain.path,
                advice: "use the key of that certificate, and put the server's certificate first",
                concernsKey: true)
        } catch {
            throw CertificateFileError(
                text: "the certificate in \(contents.chain.path) can't be used for TLS (\(error))",
                advice: "use a server certificate with an RSA, ECDSA or Ed25519 key")
        }
    }

    /// Parses the validity period (RFC 5280 section 4.1.2.5) by hand: NIOSSL's accessors trap on a
    /// malformed date, and X509's parser rejects some algorithms that TLS can serve.
    private static func validity(of certificate: NIOSSLCertificate) throws -> (WallTime, WallTime)?
    {
        func children(_ node: ASN1Node?) -> [ASN1Node] {
            if case .constructed(let nodes) = node?.content { Array(nodes) } else { [] }
        }
        let signed = children(try DER.parse(certificate.toDERBytes())).first
        // The sequences are the signature algorithm, the issuer, then the validity.
        let sequences = children(signed).filter { $0.identifier == .sequence }
        let times = try children(sequences.dropFirst(2).first).compactMap(time)
        return times.count == 2 ? (times[0], times[1]) : nil
    }

    private static func time(_ node: ASN1Node) throws -> WallTime? {
        let parts: [Int]
        if node.identifier == .utcTime {
            let time = try UTCTime(derEncoded: node)
            parts = [time.year, time.month, time.day, time.hours, time.minutes, time.seconds]
        } else {
            let time = try GeneralizedTime(derEncoded: node)
            parts = [time.year, time.month, time.day, time.hours, time.minutes, time.seconds]
        }
        let date = DateComponents(
            calendar: Calendar(identifier: .gregorian), timeZone: .gmt, year: parts[0],
            month: parts[1], day: parts[2], hour: parts[3], minute: parts[4], second: parts[5]
        ).date
        return date.map { WallTime(milliseconds: Int64($0.timeIntervalSince1970) * 1000) }
    }
}
