import Core
import NIOCore
import ObjectStore

/// The plaintext of a version, read within its target's share of the gateway's memory.
struct VersionContent: Sendable {
    let stored: StoredVersion
    let transfer: PacedTransfer

    var size: Int { stored.info.size }

    /// In order; empty unless it was uploaded in parts.
    func parts() async throws(ObjectStoreError) -> [PartInfo] { try await stored.parts() }

    /// Nothing is read until a request sends it.
    func body(_ range: Range<Int>) -> TargetRequest.Body {
        .stream { try await open(range) }
    }

    /// - Parameter etag: Of exactly these bytes. They are read unless it is sure to be their MD5.
    func md5(of range: Range<Int>, etag: String?) async throws -> [UInt8] {
        let head = stored.info.head
        if !head.hasCustomerKey, !head.hasOrigin, !head.replication.isReplica,
            let digest = etag.flatMap({ Hex.decode($0) }), digest.count == 16
        {
            return digest
        }
        var digest = Digest(.md5)
        for try await buffer in try await open(range) { digest.update(buffer.readableBytesView) }
        return digest.finish()
    }

    private func open(_ range: Range<Int>) async throws -> ObjectBody {
        try await stored.open(range, pacedBy: transfer)
    }
}
