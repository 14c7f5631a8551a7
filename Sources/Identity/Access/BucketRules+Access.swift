import ObjectStore
import S3

extension BucketRules {
    /// - Throws: 503 if a stored document does not parse.
    package init(_ bucket: BucketAccess) throws(S3Error) {
        self.init(owner: bucket.owner)
        policy = try bucket.policy
        acl = try bucket.acl
        ownership = try bucket.ownership
        blocks = try bucket.publicAccessBlock
    }
}

extension ObjectFacts {
    package init(_ object: ObjectInfo) {
        let tags = object.tagCount == 0 ? .empty : object.tags.map { TagSet($0) }
        self = .stored(object.access.map { ACL($0) }, tags: tags)
    }
}
