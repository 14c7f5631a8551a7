import Core
import Messages
import ObjectStore
import S3
import S3Lifecycle

/// A bucket with its documents (policy, ACL, CORS rules and other settings), all of one revision.
///
/// A property throws 503 only if its own stored document does not parse, so that the root key can
/// still replace that document.
package struct BucketAccess: Sendable {
    package internal(set) var info: BucketInfo
    /// A user's name.
    package let owner: String
    let revision: UInt64
    /// A bucket from before feature version 3 keeps the two settings that it reported then, until
    /// they are first put or deleted.
    private let hasDefaultOwnership: Bool
    private let hasDefaultBlock: Bool
    private let documents: BucketDocuments?

    init(_ bucket: ProtoBucket, documents: BucketDocuments? = nil) {
        info = BucketInfo(bucket)
        owner = UserName.user(ofOwner: bucket.owner)
        revision = bucket.documentsRevision
        hasDefaultOwnership = !bucket.omitsDefaultOwnership
        hasDefaultBlock = !bucket.omitsDefaultBlock
        self.documents = documents
    }

    /// The document's stored bytes.
    package func content(of kind: ProtoDocumentKind) -> [UInt8]? { documents?.contents[kind] }

    package func isAltered(by change: DocumentChange) -> Bool {
        change.put.contains { content(of: $0.key) != $0.value }
            || change.delete.contains { content(of: $0) != nil }
            || hasDefaultOwnership && change.delete.contains(.ownershipControls)
            || hasDefaultBlock && change.delete.contains(.publicAccessBlock)
    }

    package var policy: Policy? { get throws(S3Error) { try documents?.policy?.get() } }

    /// `nil` for a private bucket.
    package var acl: ACL? { get throws(S3Error) { try documents?.acl?.get() } }

    package var cors: CORSConfiguration? { get throws(S3Error) { try documents?.cors?.get() } }

    package var website: WebsiteConfiguration? {
        get throws(S3Error) { try documents?.website?.get() }
    }

    /// For response headers, in real days. `nil` also for a document that does not parse, which is
    /// logged when it is loaded and must not fail a request for an object.
    package var lifecycle: LifecycleEvaluator? { try? documents?.lifecycle?.get() }

    package var encryption: BucketEncryption {
        get throws(S3Error) { try documents?.encryption?.get() ?? .standard }
    }

    package var ownership: ObjectOwnership? {
        get throws(S3Error) {
            hasDefaultOwnership ? .bucketOwnerEnforced : try documents?.ownership?.get()
        }
    }

    /// The bucket's own setting, without the cluster's `BLOCK_PUBLIC_ACCESS`.
    package var publicAccessBlock: PublicAccessBlock? {
        get throws(S3Error) { hasDefaultBlock ? .all : try documents?.publicAccessBlock?.get() }
    }
}

/// The stored documents of a bucket, each parsed once.
final class BucketDocuments: Sendable {
    fileprivate typealias Parsed<Value> = Result<Value, S3Error>?

    fileprivate let contents: [ProtoDocumentKind: [UInt8]]
    fileprivate let policy: Parsed<Policy>
    fileprivate let acl: Parsed<ACL>
    fileprivate let cors: Parsed<CORSConfiguration>
    fileprivate let website: Parsed<WebsiteConfiguration>
    fileprivate let lifecycle: Parsed<LifecycleEvaluator>
    fileprivate let encryption: Parsed<BucketEncryption>
    fileprivate let ownership: Parsed<ObjectOwnership>
    fileprivate let publicAccessBlock: Parsed<PublicAccessBlock>

    /// - Parameter unreadable: Returns the error for requests that need an unparsable document.
    init(
        of bucket: String, _ documents: [ProtoDocument],
        unreadable: (ProtoDocumentKind, any Error) -> S3Error
    ) {
        let contents = Dictionary(documents.map { ($0.kind, Array($0.content)) }) { first, _ in
            first
        }
        func parse<Value>(
            _ kind: ProtoDocumentKind, _ parser: ([UInt8]) throws -> Value
        ) -> Parsed<Value> {
            guard let content = contents[kind] else { return nil }
            do { return .success(try parser(content)) } catch {
                return .failure(unreadable(kind, error))
            }
        }
        self.contents = contents
        policy = parse(.policy) { try Policy($0, kind: .bucket(bucket)) }
        acl = parse(.acl) { try ACL(stored: $0) }
        cors = parse(.cors) { try CORSConfiguration(document: $0) }
        website = parse(.website) { try WebsiteConfiguration(document: $0) }
        lifecycle = parse(.lifecycle) {
            LifecycleEvaluator(try LifecycleConfiguration(document: $0).rules)
        }
        encryption = parse(.encryption) { try BucketEncryption(document: $0) }
        ownership = parse(.ownershipControls) { try ObjectOwnership(document: $0) }
        publicAccessBlock = parse(.publicAccessBlock) { try PublicAccessBlock(document: $0) }
    }
}
