import AdminAPI
import Core
import HTTPServer
import MinIO
import NIOCore
import ObjectStore

/// The bodies of MinIO's admin API that are encrypted under the caller's secret.
extension AdminCall {
    /// - Returns: Also the key, for the response: a second derivation could fail after the change.
    func decrypted(_ context: AdminContext) async throws -> (body: [UInt8], key: BodyKey) {
        let body = try EncryptedBody(bytes)
        let key = try await context.deriveKey(body.scheme, salt: body.salt, for: caller)
        let plain = try body.decrypted(with: key)
        // The right may have been revoked during the wait.
        if let right = route.operation.right { try await caller.require(right, audit: audit) }
        return (plain, key)
    }

    func responseKey(_ context: AdminContext) async throws -> BodyKey {
        try await context.deriveKey(
            .argon2AESGCM, salt: Randomness.system.bytes(EncryptedBody.saltBytes),
            for: caller)
    }
}

extension Reply {
    static func encrypted(_ json: String, with key: BodyKey) throws -> Reply {
        let bytes = try key.encrypt(
            Array(json.utf8), nonce: Randomness.system.bytes(SIOStream.nonceBytes))
        return Reply(
            200, fields: [.contentType: BinaryBody.mediaType],
            body: .bytes(ByteBuffer(bytes: bytes)))
    }
}

extension AdminContext {
    private static let derivationThread = DiskThread(name: "key-derivation", jobCountMax: 64)

    fileprivate func deriveKey(
        _ scheme: EncryptedBody.Scheme, salt: [UInt8], for caller: AdminCaller
    )
        async throws -> BodyKey
    {
        // Slow transfers can hold all of the memory budget, so a derivation is not charged to it.
        // Under a low memory limit there is no memory to spare, and only administrators are exempt.
        let isCounted =
            ProcessMemory.current.hasSmallBuffers && !caller.client.isAdministrator
        let memory =
            isCounted ? try await objects(for: caller).reserveMemory(Argon2.memoryBytes) : nil
        let lock = try await derivationLock.reserve(1, for: Caller(client: caller.client))
        defer { withExtendedLifetime((lock, memory)) {} }
        return try await Self.derivationThread.run {
            try BodyKey(scheme, salt: salt, secret: caller.secret, argon2: Argon2.key)
        }
    }
}
