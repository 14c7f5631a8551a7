import AsyncHTTPClient
import Core
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// Describes errors of the HTTP client for operators, without the names of Swift types.
package enum ConnectionFailure {
    /// The kinds of failure for which callers give different advice.
    package enum Cause: Sendable {
        /// `HTTPS_PROXY` or `HTTP_PROXY` is malformed.
        case proxySetting
        /// The TLS handshake failed, possibly because of a certificate.
        case certificate
        /// The server closed or reset the connection.
        case closed
        case other
    }

    package static func cause(of error: any Error) -> Cause {
        switch error {
        case is ProxySettings.Invalid: .proxySetting
        case is CertificateName.Mismatch: .certificate
        case let error as NIOConnectionError:
            error.connectionErrors.last.map { cause(of: $0.error) } ?? .other
        case let error as IOError: [ECONNRESET, EPIPE].contains(error.errnoCode) ? .closed : .other
        case let error as HTTPClientError: error == .remoteConnectionClosed ? .closed : .other
        case ChannelError.connectTimeout: .other
        case is ChannelError, NIOSSLError.uncleanShutdown: .closed
        case is NIOSSLError, is NIOSSLExtraError, is BoringSSLError:
            String(describing: error).contains("WRONG_VERSION_NUMBER") ? .other : .certificate
        default: .other
        }
    }

    /// Names the proxy if there is one, since the failure may be its own.
    package static func reason(
        _ error: any Error, reaching endpoint: HTTPEndpoint
    ) -> String {
        guard case .success(let proxy)? = ProxySettings.current.server(for: endpoint) else {
            return reason(error)
        }
        return "\(reason(error)), through the proxy \(proxy.address)"
    }

    package static func reason(_ error: any Error) -> String {
        switch error {
        case let error as ProxySettings.Invalid: error.description
        case let error as CertificateName.Mismatch: error.description
        case let error as NIOConnectionError:
            error.connectionErrors.last.map { reason($0.error) } ?? "the host name does not resolve"
        case let error as IOError: String(cString: strerror(error.errnoCode)).lowercased()
        case let error as HTTPClientError: reason(ofClient: error)
        case ChannelError.connectTimeout: reason(ofClient: .connectTimeout)
        case is ChannelError, NIOSSLError.uncleanShutdown: reason(ofClient: .remoteConnectionClosed)
        case is HTTPParserError: "the response is not HTTP"
        case is NIOTooManyBytesError: "the response is too large"
        case is NIOSSLError, is NIOSSLExtraError, is BoringSSLError:
            reason(ofTLS: String(describing: error))
        default: ErrorText.sanitized("\(error)")
        }
    }

    /// The library has only text for the alerts that a server sends.
    private static func reason(ofTLS text: String) -> String {
        if text.contains("WRONG_VERSION_NUMBER") { return "the server does not use TLS" }
        if text.contains("ALERT_CERTIFICATE_REQUIRED") {
            return "the server requires a TLS client certificate"
        }
        if ["BAD_CERTIFICATE", "UNKNOWN_CA", "CERTIFICATE_EXPIRED", "CERTIFICATE_UNKNOWN"]
            .contains(where: { text.contains("ALERT_" + $0) })
        {
            return "the server does not accept the TLS client certificate, or requires one"
        }
        return "the TLS handshake failed, or the certificate is not trusted for this name"
    }

    private static func reason(ofClient error: HTTPClientError) -> String {
        switch error {
        case .connectTimeout, .getConnectionFromPoolTimeout: "the connection attempt timed out"
        case .tlsHandshakeTimeout: "the TLS handshake timed out"
        case .deadlineExceeded, .readTimeout: "the request timed out"
        case .remoteConnectionClosed: "the server closed the connection"
        case .proxyAuthenticationRequired: "the proxy needs other credentials"
        case .invalidProxyResponse: "CONNECT was refused"
        case .httpProxyHandshakeTimeout: "CONNECT timed out"
        default: error.shortDescription
        }
    }
}

extension HTTPClientError: LibraryError {
    package var operatorMessage: String { ConnectionFailure.reason(self) }
}

extension HTTPParserError: LibraryError {
    package var operatorMessage: String { "the HTTP message is malformed or incomplete" }
}

extension NIOTooManyBytesError: LibraryError {
    package var operatorMessage: String { ConnectionFailure.reason(self) }
}
