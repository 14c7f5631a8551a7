import Foundation
import NIOSSL

/// Why a certificate or key file cannot be used.
package struct CertificateFileError: Error, Equatable, CustomStringConvertible {
    package let text: String
    package let advice: String
    /// Whether the private key is at fault, not the certificate.
    package var concernsKey = false
    /// Whether the same files will be accepted later, because the certificate is not valid yet.
    var isTemporary = false

    package var description: String { "\(text); \(advice)" }
}

/// The contents of a file with certificates or a private key.
package struct PEMFile: Equatable, Sendable {
    /// Several times the size of a bundle of all public CAs.
    static let bytesMax = 1 << 20

    let path: String
    let bytes: [UInt8]

    package static func read(_ path: String) throws(CertificateFileError) -> PEMFile {
        func unreadable() -> CertificateFileError {
            let reason = String(cString: strerror(errno))
            return CertificateFileError(
                text: "\(path) can't be read (\(reason))",
                advice: "check the path and its permissions")
        }
        // Without O_NONBLOCK, opening a named pipe waits for a writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw unreadable() }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw unreadable() }
        guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= bytesMax else {
            throw CertificateFileError(
                text: "\(path) is not a regular file of at most \(bytesMax >> 20) MiB",
                advice: "check the path")
        }
        var bytes = [UInt8](repeating: 0, count: Int(status.st_size))
        let count = pread(descriptor, &bytes, Int(status.st_size), 0)
        guard count >= 0 else { throw unreadable() }
        return PEMFile(path: path, bytes: Array(bytes[..<count]))
    }

    /// Returns the certificates in file order. Throws unless there is at least one.
    package func certificates() throws(CertificateFileError) -> [NIOSSLCertificate] {
        guard !bytes.isEmpty, let found = try? NIOSSLCertificate.fromPEMBytes(bytes) else {
            throw CertificateFileError(
                text: "\(path) holds no PEM certificate, or a damaged one",
                advice: "use a file with BEGIN CERTIFICATE blocks")
        }
        return found
    }

    func privateKey() throws(CertificateFileError) -> NIOSSLPrivateKey {
        if !bytes.isEmpty, let key = try? NIOSSLPrivateKey(bytes: bytes, format: .pem) {
            return key
        }
        if bytes.firstRange(of: "ENCRYPTED".utf8) != nil {
            throw CertificateFileError(
                text: "the private key in \(path) is encrypted",
                advice: "remove the passphrase with `openssl pkey`", concernsKey: true)
        }
        throw CertificateFileError(
            text: "\(path) holds no usable PEM private key",
            advice: "use an RSA, ECDSA or Ed25519 key in a BEGIN PRIVATE KEY block",
            concernsKey: true)
    }
}
