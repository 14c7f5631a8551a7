import Core
import Foundation
import HTTPTransport
import Logging
import Synchronization

/// A client of the transit engine of Vault or OpenBao. It caches no key.
///
/// It never calls `encrypt`, which creates a missing key if the token may.
package final class VaultClient: Sendable {
    private struct Response: Decodable {
        struct Key: Decodable {
            let plaintext: Data
            let ciphertext: String?
        }
        let data: Key
    }

    private struct State {
        var checkFailure: VaultError?
        var counts: [VaultError.Kind?: Int] = [:]
    }

    /// Keys with `derived=true` need one, and others ignore it. Stored ciphertexts depend on it.
    private static let context = Data("dstorage".utf8).base64EncodedString()

    package let settings: VaultSettings
    private let connection: VaultConnection
    private let session: VaultSession
    private let clocks: any Clocks
    private let state = Mutex(State())

    /// - Parameter transport: `nil`: HTTP.
    /// - Throws: If the CA certificates are invalid.
    package init(
        _ settings: VaultSettings, transport: (any S3Transport)? = nil,
        clocks: any Clocks = SystemClocks()
    ) throws {
        self.settings = settings
        self.clocks = clocks
        connection = try VaultConnection(settings, transport: transport, clocks: clocks)
        session = VaultSession(settings.authentication, connection: connection, clocks: clocks)
    }

    /// What is wrong with the server or the token, whatever the key. ``run(logger:)`` updates it.
    package var problem: VaultError? { connection.outage ?? state.withLock { $0.checkFailure } }

    /// Key operations so far that failed in this way; for `nil`, those that succeeded.
    package func requestCount(_ failure: VaultError.Kind?) -> Int {
        state.withLock { $0.counts[failure] ?? 0 }
    }

    /// Under the latest version of the transit key.
    package func generateDataKey(under key: String) async throws(VaultError) -> VaultDataKey {
        try await transit("datakey/plaintext", key: key, ciphertext: nil)
    }

    /// Decrypts the ciphertext of a ``VaultDataKey``.
    package func decrypt(
        _ ciphertext: String, under key: String
    ) async throws(VaultError) -> [UInt8] {
        try await transit("decrypt", key: key, ciphertext: ciphertext).plaintext
    }

    /// Keeps the token valid and ``problem`` current, until cancelled.
    package func run(logger: Logger) async throws {
        var logged: VaultError?
        while true {
            let due = clocks.monotonic.milliseconds + (await check()).wholeMilliseconds
            try Task.checkCancellation()
            let found = problem
            if let found, found != logged {
                logger.error("cannot use Vault", metadata: ["reason": "\(found)"])
            } else if found == nil, logged != nil {
                logger.notice("Vault is usable again")
            }
            logged = found
            repeat {
                let left = Duration.milliseconds(due - min(due, clocks.monotonic.milliseconds))
                try await clocks.sleep(
                    for: min(max(left, VaultLimits.renewalPauseMin), VaultLimits.retryPause))
            } while clocks.monotonic.milliseconds < due && connection.outage == nil
        }
    }

    /// - Returns: The time until the next check.
    func check() async -> Duration {
        do throws(VaultError) {
            let renewal = try await session.maintain()
            state.withLock { $0.checkFailure = nil }
            return min(renewal ?? settings.checkInterval, settings.checkInterval)
        } catch {
            state.withLock { $0.checkFailure = error }
            return error.kind == .denied ? settings.checkInterval : VaultLimits.retryPause
        }
    }

    private func transit(
        _ operation: String, key: String, ciphertext: String?
    ) async throws(VaultError) -> VaultDataKey {
        do throws(VaultError) {
            guard VaultSettings.isKeyName(key) else {
                throw connection.error(.missingKey, "cannot have a transit key of that name")
            }
            var body = ["context": Self.context]
            body["ciphertext"] = ciphertext
            let reply = try await session.send("\(settings.mount)/\(operation)/\(key)", body: body)
            let data = try reply.decode(Response.self).data
            let result = VaultDataKey(
                plaintext: Array(data.plaintext), ciphertext: ciphertext ?? data.ciphertext ?? "")
            guard result.plaintext.count == BlockCipher.keyBytes, result.version > 0,
                result.ciphertext.utf8.count <= VaultLimits.ciphertextBytesMax
            else { throw reply.malformed }
            state.withLock { $0.counts[nil, default: 0] += 1 }
            return result
        } catch {
            state.withLock { $0.counts[error.kind, default: 0] += 1 }
            throw error
        }
    }
}
