import Core
import Foundation
import HTTPTransport

/// Interprets a response of Vault. Pure.
struct VaultReply: Sendable {
    private struct Errors: Decodable { let errors: [String] }

    let http: OutboundResponse
    let server: String
    /// After `/v1/`.
    let path: String
    /// What the request held that an error text must not repeat.
    let secrets: [String]

    /// A failure of the server as a whole. Status 500 does not count: one unusable key can cause
    /// it.
    var outage: VaultError? {
        switch http.status {
        case 300..<400:
            error(.unavailable, "redirects requests: set KMS_VAULT_URL to the active server")
        case 503 where detail.contains("sealed"): error(.unavailable, "is sealed: unseal it")
        case 501...: error(.unavailable, "is unavailable (\(detail))")
        default: nil
        }
    }

    /// - Throws: The failure that the status stands for.
    func decode<Value: Decodable>(_ type: Value.Type) throws(VaultError) -> Value {
        guard http.isSuccess else { throw failure }
        guard let value = try? JSONDecoder().decode(type, from: Data(http.body)) else {
            throw malformed
        }
        return value
    }

    var malformed: VaultError {
        error(.unavailable, "returned an unexpected response to \(path): check KMS_VAULT_URL")
    }

    private var failure: VaultError {
        switch http.status {
        case 400 where detail.contains("key not found"):
            error(.missingKey, "has no transit key \(path.split(separator: "/").last ?? "")")
        case 400 where errors != nil: error(.refused, "refuses \(path) (\(detail))")
        case 403: error(.denied, "denies \(path): check the policy of the token")
        case 404:
            error(.unavailable, "has no path \(path): check the mount and the namespace")
        case 429: error(.busy, "limits the rate of requests")
        default: error(.unavailable, "fails on \(path) (\(detail))")
        }
    }

    private var errors: [String]? {
        (try? JSONDecoder().decode(Errors.self, from: Data(http.body)))?.errors
    }

    /// Vault's error text, on one line.
    var detail: String {
        guard let errors, !errors.isEmpty else { return "status \(http.status)" }
        let text = secrets.reduce(errors.joined(separator: "; ")) {
            $0.replacing($1, with: "<redacted>")
        }
        let line = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        return String(line.unicodeScalars.prefix(VaultLimits.detailLengthMax)).printable
    }

    func error(_ kind: VaultError.Kind, _ reason: String) -> VaultError {
        VaultError(kind, server: server, reason: reason)
    }
}
