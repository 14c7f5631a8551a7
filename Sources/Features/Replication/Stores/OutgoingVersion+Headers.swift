import Access
import Core
import Messages
import S3

/// A version in the terms of S3's own API.
extension OutgoingVersion {
    var tagSet: TagSet { TagSet(item.tags.tags) }

    /// `nil` also if it has ended, because stores refuse a date in the past.
    var activeRetention: Retention? {
        let retention = Retention(head.retention)
        return head.retention.mode != .none && retention.until > SystemClocks().wall
            ? retention : nil
    }

    var legalHold: LegalHold? { head.legalHold == .none ? nil : head.legalHold == .on ? .on : .off }

    /// Of PutObject and CreateMultipartUpload. The values are those that a GET here returns.
    var creationHeaders: [(String, String)] {
        var headers = head.headers.map { ($0.name, $0.value) }
            .filter { $0.0 != StorageClass.headerName }
        if !headers.contains(where: { $0.0 == "content-type" }) {
            headers.append(("content-type", "binary/octet-stream"))
        }
        headers += head.userMetadata.map {
            ("x-amz-meta-" + $0.name, EncodedWords.encodeIfNeeded($0.value))
        }
        if !tagSet.isEmpty { headers.append((TagSet.headerName, tagSet.header)) }
        if let retention = activeRetention {
            headers.append((ObjectLockHeaders.modeName, retention.mode.rawValue))
            headers.append((ObjectLockHeaders.dateName, retention.untilText))
        }
        if let legalHold { headers.append((ObjectLockHeaders.legalHoldName, legalHold.rawValue)) }
        if let storageClass { headers.append((StorageClass.headerName, storageClass)) }
        if let kmsKeyID {
            headers.append(("x-amz-server-side-encryption", KMSOptions.method))
            headers.append((KMSOptions.keyIDHeader, kmsKeyID))
            if !head.kms.context.isEmpty {
                headers.append((KMSOptions.contextHeader, head.kms.context))
            }
        }
        return headers
    }
}
