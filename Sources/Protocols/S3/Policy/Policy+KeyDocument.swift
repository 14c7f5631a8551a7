import Core

extension Policy {
    /// The key policy behind `dstnode key create --bucket NAME [--prefix P] [--read-only]`: the
    /// objects whose keys start with the prefix, and no change to the bucket or its settings.
    ///
    /// - Throws: `InvalidBucketName`; `InvalidArgument` for a prefix that no key can have.
    package static func keyDocument(
        bucket: String, prefix: String?, readOnly: Bool, setsRetention: Bool = false
    ) throws(S3Error) -> [UInt8] {
        guard BucketName.isValid(bucket) else { throw S3Error(.invalidBucketName) }
        // An empty prefix, as from an unset shell variable, must not mean the whole bucket.
        if let prefix, !(1...Limits.objectKeyBytesMax).contains(prefix.utf8.count) {
            throw S3Error(
                .invalidArgument, "The prefix must be 1 to \(Limits.objectKeyBytesMax) bytes long.")
        }
        let arn = "arn:aws:s3:::" + bucket
        let keys = literal(prefix ?? "") + "*"
        let underPrefix = #""StringLike": {"s3:prefix": \#(JSONValue.quoted(keys))}"#
        var statements = [
            statement("Objects", readOnly ? reads : reads + writes, on: "\(arn)/\(keys)"),
            statement("Bucket", bucketReads, on: arn),
            statement(
                "List", [.listBucket, .listBucketVersions, .listBucketMultipartUploads], on: arn,
                if: prefix == nil ? nil : underPrefix),
        ]
        if setsRetention {
            statements.append(statement("Retention", [.putObjectRetention], on: "\(arn)/\(keys)"))
        }
        if prefix != nil {
            // Clients check that the bucket exists. HeadBucket counts as a listing of no keys.
            statements.append(
                statement(
                    "HeadBucket", [.listBucket], on: arn,
                    if: #""StringEquals": {"s3:max-keys": "0"}"#))
        }
        let list = statements.joined(separator: ",\n")
        return Array("{\"Version\": \"2012-10-17\", \"Statement\": [\n\(list)\n]}\n".utf8)
    }

    private static let reads: [PolicyAction] = [
        .getObject, .getObjectVersion, .getObjectAttributes, .getObjectVersionAttributes,
        .getObjectAcl, .getObjectVersionAcl, .getObjectTagging, .getObjectVersionTagging,
        .getObjectRetention, .getObjectLegalHold, .listObjectAnnotations, .listMultipartUploadParts,
    ]

    private static let writes: [PolicyAction] = [
        .putObject, .deleteObject, .deleteObjectVersion, .abortMultipartUpload, .putObjectAcl,
        .putObjectVersionAcl, .putObjectTagging, .deleteObjectTagging, .putObjectVersionTagging,
        .deleteObjectVersionTagging,
    ]

    /// Settings that clients read before they transfer objects.
    private static let bucketReads: [PolicyAction] = [
        .getBucketLocation, .getBucketVersioning, .getBucketObjectLockConfiguration,
    ]

    private static func statement(
        _ sid: String, _ actions: [PolicyAction], on resource: String, if condition: String? = nil
    ) -> String {
        let names = actions.map { JSONValue.quoted($0.name) }.joined(separator: ", ")
        return #"  {"Sid": "\#(sid)", "Effect": "Allow", "Action": [\#(names)], "#
            + #""Resource": \#(JSONValue.quoted(resource))"#
            + (condition.map { #", "Condition": {\#($0)}"# } ?? "") + "}"
    }

    /// Escapes the characters that a pattern would interpret.
    private static func literal(_ text: String) -> String {
        text.unicodeScalars.map { "*?$".unicodeScalars.contains($0) ? "${\($0)}" : String($0) }
            .joined()
    }
}
