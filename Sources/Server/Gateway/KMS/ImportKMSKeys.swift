import Messages
import ObjectStore
import S3

/// The keys of SSE-KMS for a migration. An administrator has started it, so no policy applies.
private struct ImportKMSKeys: KMSKeySource {
    let service: KMSService

    func generate(
        _ options: KMSOptions, for address: ObjectAddress
    ) async throws(S3Error) -> KMSDataKey {
        try await service.cache.key(.generate(name: service.rules.name(of: options.keyID)))
    }

    func decrypt(
        _ stored: KMSInfo, of address: ObjectAddress, isWrite: Bool
    ) async throws(S3Error) -> KMSDataKey {
        let key = stored.key
        return try await service.cache.key(.decrypt(name: key.name, ciphertext: key.ciphertext))
    }
}

extension KMSService {
    var importKeys: any KMSKeySource { ImportKMSKeys(service: self) }
}
