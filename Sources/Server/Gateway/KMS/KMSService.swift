import Core
import ObjectStore
import S3
import Vault

/// SSE-KMS on Vault's transit engine, for all requests of a gateway.
final class KMSService: Sendable {
    private static let purgePeriod = Duration.seconds(10)

    let rules: KMSKeyRules
    let cache: KMSKeyCache
    private let clocks: any Clocks

    init(vault: VaultClient, clocks: any Clocks) {
        let settings = vault.settings
        rules = KMSKeyRules(defaultKey: settings.defaultObjectKey, ringKeys: settings.ringKeys)
        cache = KMSKeyCache(lifetime: settings.cacheLifetime, clocks: clocks) {
            await Self.fetch($0, from: vault)
        }
        self.clocks = clocks
    }

    /// Drops expired keys from memory, until cancelled.
    func run() async throws {
        while true {
            try await clocks.tick(every: Self.purgePeriod)
            cache.removeExpired()
        }
    }

    private static func fetch(
        _ request: KMSKeyCache.Request, from vault: VaultClient
    ) async -> KMSKeyCache.Outcome {
        do throws(VaultError) {
            switch request {
            case .generate(let name):
                let key = try await vault.generateDataKey(under: name)
                return storable(key.plaintext, name, key.ciphertext)
            case .decrypt(let name, let ciphertext):
                return storable(try await vault.decrypt(ciphertext, under: name), name, ciphertext)
            }
        } catch {
            // The message does not reveal Vault's address to clients.
            return .failure(S3Error(code(for: error.kind), "Vault \(error.reason)."))
        }
    }

    private static func storable(
        _ plaintext: [UInt8], _ name: String, _ ciphertext: String
    ) -> KMSKeyCache.Outcome {
        guard let key = KMSDataKey(plaintext, name: name, ciphertext: ciphertext) else {
            let text = "Vault's key \(name) is not symmetric. Use one of type aes256-gcm96."
            return .failure(S3Error(.kmsInvalidState, text))
        }
        return .success(key)
    }

    private static func code(for failure: VaultError.Kind) -> S3ErrorCode {
        switch failure {
        case .unavailable, .unauthenticated: .serviceUnavailable
        case .busy: .slowDown
        case .denied: .accessDenied
        case .missingKey: .kmsNotFound
        case .refused: .kmsInvalidState
        }
    }
}
