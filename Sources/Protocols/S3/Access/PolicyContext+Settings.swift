import Core

extension PolicyContext {
    /// Takes the tags and the lock that an operation will set from ``headers`` or from its body.
    /// A value that the operation does not use satisfies no condition. An invalid one counts as
    /// absent here, and the operation refuses it.
    package mutating func readSettings(of operation: S3Operation, document: [UInt8] = []) {
        switch operation {
        case .putObject, .postObject, .copyObject, .createMultipartUpload, .uploadPart,
            .uploadPartCopy, .completeMultipartUpload:
            requestTags = operation.copiesTags(headers) ? nil : try? TagSet.parse(headers)
            // The retention of an upload may have ended before its last part.
            let lock = try? ObjectLockHeaders(headers, now: WallTime(milliseconds: 0))
            (retention, legalHold) = (lock?.retention, lock?.legalHold)
        case .putObjectTagging: requestTags = try? TagSet(document: document, of: .object)
        case .putObjectRetention:
            retention = try? Retention.parse(document: document, now: WallTime(milliseconds: 0))
        case .putObjectLegalHold: legalHold = try? LegalHold(document: document)
        default: break
        }
    }
}
