import Core
import Crypto
import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import SwiftASN1
import SwiftProtobuf

// What operators read when the libraries for sockets, TLS and messages fail.

extension IOError: LibraryError {
    package var operatorMessage: String { String(cString: strerror(errnoCode)).lowercased() }
}

extension NIOConnectionError: LibraryError {
    package var operatorMessage: String {
        let cause: (any Error)? = connectionErrors.last?.error ?? dnsAError ?? dnsAAAAError
        return cause.map { "\($0)" } ?? "the host name does not resolve"
    }
}

extension SocketAddressError: LibraryError {
    package var operatorMessage: String { "the address is invalid or does not resolve" }
}

extension ChannelError: LibraryError {
    package var operatorMessage: String {
        switch self {
        case .connectTimeout: "the connection attempt timed out"
        case .operationUnsupported, .inappropriateOperationForState: "the connection was refused"
        default: "the connection was closed"
        }
    }
}

extension NIOSSLError: LibraryError {
    package var operatorMessage: String {
        switch self {
        case .handshakeFailed(let cause): "the TLS handshake failed: \(cause.operatorMessage)"
        case .shutdownFailed, .uncleanShutdown, .writeDuringTLSShutdown: "the connection was closed"
        case .failedToLoadCertificate: "the certificate cannot be loaded"
        case .failedToLoadPrivateKey: "the private key cannot be loaded"
        case .noSuchFilesystemObject: "no such file or directory"
        case .noCertificateToValidate, .unableToValidateCertificate: "no valid certificate"
        default: "TLS failed"
        }
    }
}

extension NIOSSLExtraError: LibraryError {
    package var operatorMessage: String {
        self == .failedToValidateHostname ? "the certificate is for another name" : "TLS failed"
    }
}

extension BoringSSLError: LibraryError {
    /// BoringSSL's reasons, such as `WRONG_VERSION_NUMBER`, without its codes and source locations.
    package var operatorMessage: String {
        switch self {
        case .sslError(let stack) where !stack.isEmpty,
            .unknownError(let stack) where !stack.isEmpty,
            .failedToSetALPN(let stack) where !stack.isEmpty:
            stack.map { entry in
                let text: String = entry.description
                let end: String.Index = text.firstRange(of: " at /")?.lowerBound ?? text.endIndex
                return String(text[..<end].split(separator: ":").last ?? "")
            }.joined(separator: ", ")
        default: "the TLS connection broke"
        }
    }
}

extension BinaryDecodingError: LibraryError {
    package var operatorMessage: String { "the message is truncated or malformed" }
}

extension ASN1Error: LibraryError {
    package var operatorMessage: String { "the certificate or key is malformed" }
}

extension CryptoKitError: LibraryError {
    package var operatorMessage: String { "the key is wrong, or the data is corrupt" }
}
