import Access
import Core
import Messages
import ObjectStore
import S3

/// The keys of SSE-KMS for one request. A signed request may use any key that its caller's own
/// policies do not deny; that is decided each time, before the cache is consulted.
struct AuthorizedKMSKeys: KMSKeySource {
    private static let generateAction = "kms:GenerateDataKey"
    private static let decryptAction = "kms:Decrypt"

    /// `nil` on a gateway without Vault.
    let service: KMSService?
    let grant: AccessGrant

    func generate(
        _ options: KMSOptions, for address: ObjectAddress
    ) async throws(S3Error) -> KMSDataKey {
        guard let service else { throw .kmsNotConfigured }
        let name = try service.rules.name(of: options.keyID)
        try authorize([Self.generateAction], key: name, options, address)
        return try await service.cache.key(.generate(name: name))
    }

    func decrypt(
        _ stored: KMSInfo, of address: ObjectAddress, isWrite: Bool
    ) async throws(S3Error) -> KMSDataKey {
        guard let service else { throw .kmsNotConfigured }
        let (key, parameters) = (stored.key, stored.parameters)
        var options = KMSOptions(keyID: nil, isBucketKeyEnabled: parameters.isBucketKeyEnabled)
        if !parameters.context.isEmpty {
            options.context = try EncryptionContext(parameters.context)
        }
        let actions = isWrite ? [Self.generateAction, Self.decryptAction] : [Self.decryptAction]
        try authorize(actions, key: key.name, options, address)
        return try await service.cache.key(.decrypt(name: key.name, ciphertext: key.ciphertext))
    }

    func authorizeRead(ofKeyNamed name: String, at address: ObjectAddress) throws(S3Error) {
        // Without Vault, the copy gets SSE-S3.
        guard let service else { return }
        let key = try service.rules.name(of: name.isEmpty ? nil : try KMSKeyID(name))
        try authorize([Self.decryptAction], key: key, KMSOptions(keyID: nil), address)
    }

    private func authorize(
        _ actions: [String], key name: String, _ options: KMSOptions, _ address: ObjectAddress
    ) throws(S3Error) {
        let authorizer = grant.authorizer
        let requester = authorizer.requester
        guard let account = requester.user else {
            throw S3Error(.accessDenied, "Anonymous requests cannot use SSE-KMS. Sign the request.")
        }
        guard
            requester.identityPolicies != nil || requester.keyPolicy != nil
                || requester.sessionPolicy != nil
        else { return }
        let region = authorizer.context.region ?? ""
        let arn = "arn:aws:kms:\(region):\(AccountID.of(account)):key/\(name)"
        let keys = Self.conditionKeys(options, address, region: region)
        for action in actions {
            if let denial = authorizer.explicitDenial(serviceAction: action, on: arn, keys: keys) {
                throw S3Error(.accessDenied, "\(action) on \(arn) is \(denial).")
            }
        }
    }

    /// As in AWS, the context also names the object, or with a bucket key its bucket.
    private static func conditionKeys(
        _ options: KMSOptions, _ address: ObjectAddress, region: String
    ) -> [String: [String]] {
        let arnName = "aws:s3:arn"
        var context = options.context?.pairs.filter { $0.key.lowercased() != arnName } ?? [:]
        let path = "/" + String(decoding: address.key.bytes, as: UTF8.self)
        context[arnName] =
            "arn:aws:s3:::" + address.bucket + (options.isBucketKeyEnabled ? "" : path)
        var keys = [
            "kms:ViaService": ["s3.\(region).amazonaws.com"],
            "kms:EncryptionContextKeys": Array(context.keys),
        ]
        for (name, value) in context { keys["kms:EncryptionContext:" + name] = [value] }
        return keys
    }
}
