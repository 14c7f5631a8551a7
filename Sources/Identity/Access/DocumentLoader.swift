import ClusterClient
import Core
import IAM
import Logging
import Messages
import S3

/// The policy that narrows an access key.
package struct KeyPolicy: Sendable {
    package let policy: Policy
    /// The policy as it was submitted.
    package let text: [UInt8]
    /// Whether `policy` was compiled from the result of ``PolicyCorrections`` instead of `text`.
    package let isCorrected: Bool
}

/// Reads buckets and documents from the catalogue and parses them. Every failure is a 503, so a
/// request is never decided without its documents.
struct DocumentLoader: Sendable {
    let system: AdminCatalogue
    let logger: Logger
    let corrections: (any PolicyCorrections)?
    let unreadableDocuments = UnreadableDocuments()

    func bucket(named name: String) async throws(S3Error) -> ProtoBucket? {
        try await runQuery(.getBucket(.with { $0.name = name }), absence: .noSuchBucket)?.bucket
    }

    func documents(
        ofBucket id: UInt64
    ) async throws(S3Error) -> DocumentCache<UInt64, BucketAccess>.Loaded? {
        let query = ProtoGetDocuments.with { $0.bucket = id }
        guard let list = try await runQuery(.getDocuments(query), absence: .noSuchBucket)?.documents
        else { return nil }
        let documents = BucketDocuments(of: list.bucket.name, list.documents) { kind, error in
            unreadableDocuments.add(kind, of: .bucket(list.bucket.name), at: Self.version(list))
            return unreadable(kind, of: list.bucket.name, error)
        }
        let bucket = BucketAccess(list.bucket, documents: documents)
        // A policy that does not parse takes no memory, and has been logged.
        return .init(
            value: bucket, version: Self.version(list),
            bytes: Self.bytes(list) + ((try? bucket.policy)?.memoryBytes ?? 0))
    }

    func policy(
        ofKey id: String, user: IAMEntity?
    ) async throws(S3Error) -> DocumentCache<String, KeyPolicy>.Loaded? {
        let query = ProtoGetDocuments.with { $0.accessKey = id }
        guard
            let list = try await runQuery(.getDocuments(query), absence: .noSuchAccessKey)?
                .documents
        else { return nil }
        // A missing document is empty, and so does not parse.
        let text = Array(list.documents.first { $0.kind == .policy }?.content ?? .init())
        do {
            let corrected = corrections?.document(forKeyPolicy: text, of: user)
            let policy = try Policy(corrected ?? text, kind: .key)
            return .init(
                value: KeyPolicy(policy: policy, text: text, isCorrected: corrected != nil),
                version: Self.version(list),
                bytes: Self.bytes(list) + policy.memoryBytes)
        } catch {
            unreadableDocuments.add(.policy, of: .accessKey(id), at: Self.version(list))
            throw unreadable(.policy, of: id, error)
        }
    }

    /// `base` with all later changes.
    func directory(after base: IAMDirectory) async throws(S3Error) -> IAMDirectory {
        var update = IAMDirectoryUpdate(from: base)
        for _ in 0..<AccessLimits.iamPagesMax {
            let query = ProtoGetIAMChanges.with { $0.since = update.since }
            guard let page = try await runQuery(.getIamChanges(query), absence: nil)?.iamChanges
            else {
                break
            }
            if let directory = update.add(page) { return directory }
        }
        throw S3Error(
            .serviceUnavailable,
            "IAM entities change faster than the gateway can load them. Retry the request.")
    }

    func identityPolicy(_ text: String, of account: String) throws(S3Error) -> Policy {
        do { return try Policy(Array(text.utf8), kind: .identity) } catch {
            throw unreadable(.policy, of: "an IAM entity of \(account)", error)
        }
    }

    private func runQuery(
        _ query: ProtoSystemQuery.OneOf_Kind, absence: ProtoCatalogueFailure?
    ) async throws(S3Error) -> ProtoSystemResponse? {
        let reason: String
        do {
            let response = try await system.response(to: query)
            if response.failure == .none { return response }
            if response.failure == absence { return nil }
            reason = response.failure.summary(response.detail)
        } catch {
            reason = "\(error)"
        }
        // The reason may name nodes, and the client may be anonymous.
        logger.warning("access settings cannot be loaded", metadata: ["reason": "\(reason)"])
        throw S3Error(
            .serviceUnavailable, "The gateway cannot load the access settings. Retry the request.")
    }

    private func unreadable(
        _ kind: ProtoDocumentKind, of subject: String, _ error: any Error
    ) -> S3Error {
        logger.error(
            "a stored document cannot be parsed: replace it with the root key",
            metadata: ["kind": "\(kind)", "subject": "\(subject)", "reason": "\(error)"])
        return S3Error(.serviceUnavailable, "The gateway cannot read a stored access setting.")
    }

    private static func version(_ list: ProtoDocumentList) -> DocumentVersion {
        DocumentVersion(timeline: list.timeline, revision: list.revision)
    }

    private static func bytes(_ list: ProtoDocumentList) -> Int {
        list.documents.reduce(AccessLimits.documentEntryBytes) {
            $0 + $1.content.count * AccessLimits.parsedDocumentFactor
        }
    }
}
