import HTTPServer
import S3

extension S3Application {
    /// Calls the handler of an authorized request.
    func perform(_ operation: S3Operation, _ request: S3Request) async throws -> Reply {
        switch operation {
        case .getObject: try await getObject(request)
        case .headObject: try await headObject(request)
        case .putObject: try await putObject(request)
        case .deleteObject: try await deleteObject(request)
        case .copyObject: try await copyObject(request)
        case .getObjectACL: try await getObjectACL(request)
        case .putObjectACL: try await putObjectACL(request)
        case .listObjectAnnotations: try await listObjectAnnotations(request)
        case .getObjectTagging: try await getObjectTagging(request)
        case .putObjectTagging: try await putObjectTagging(request)
        case .deleteObjectTagging: try await deleteObjectTagging(request)
        case .getObjectRetention: try await getObjectRetention(request)
        case .putObjectRetention: try await putObjectRetention(request)
        case .getObjectLegalHold: try await getObjectLegalHold(request)
        case .putObjectLegalHold: try await putObjectLegalHold(request)
        case .getObjectAttributes: try await listing(request, objectAttributes)
        case .listObjectVersions: try await listing(request, listObjectVersions)
        case .listObjects: try await listing(request, listObjects)
        case .listObjectsV2: try await listing(request, listObjectsV2)
        case .deleteObjects: try await deleteObjects(request)
        case .listBuckets: try await listing(request, listBuckets)
        case .createBucket: try await createBucket(request)
        case .headBucket: try announcingReplicas(headBucket(), request)
        case .deleteBucket: try await deleteBucket(request)
        case .createMultipartUpload: try await createUpload(request)
        case .uploadPart: try await uploadPart(request)
        case .uploadPartCopy: try await copyPart(request)
        case .completeMultipartUpload: try await completeUpload(request)
        case .abortMultipartUpload: try await abortUpload(request)
        case .listParts: try await listing(request, listParts)
        case .listMultipartUploads: try await listing(request, listUploads)
        case .replicate(let action):
            try announcingReplicas(await replicate(action, request), request)
        default: try await performOnSettings(operation, request)
        }
    }

    private func performOnSettings(_ operation: S3Operation, _ request: S3Request) async throws
        -> Reply
    {
        switch operation {
        case .getBucketSetting(let setting): try getBucketSetting(setting, request)
        case .putBucketSetting(let setting): try await putBucketSetting(setting, request)
        case .getBucketReplication: try await getBucketReplication(request)
        case .getReplicationMetrics: try await getReplicationMetrics(request)
        case .putBucketReplication: try await putBucketReplication(request)
        case .deleteBucketReplication: try await deleteBucketReplication(request)
        case .getBucketPolicy: try await getBucketPolicy(request)
        case .putBucketPolicy: try await putBucketPolicy(request)
        case .deleteBucketPolicy: try await deleteBucketPolicy(request)
        case .getBucketPolicyStatus: try await getBucketPolicyStatus(request)
        case .getBucketACL: try await getBucketACL(request)
        case .putBucketACL: try await putBucketACL(request)
        case .getOwnershipControls: try await getOwnershipControls(request)
        case .putOwnershipControls: try await putOwnershipControls(request)
        case .deleteOwnershipControls: try await deleteOwnershipControls(request)
        case .getPublicAccessBlock: try await getPublicAccessBlock(request)
        case .putPublicAccessBlock: try await putPublicAccessBlock(request)
        case .deletePublicAccessBlock: try await deletePublicAccessBlock(request)
        case .getBucketCORS: try await getBucketCORS(request)
        case .putBucketCORS: try await putBucketCORS(request)
        case .deleteBucketCORS: try await deleteBucketCORS(request)
        case .getBucketWebsite: try await getBucketWebsite(request)
        case .putBucketWebsite: try await putBucketWebsite(request)
        case .deleteBucketWebsite: try await deleteBucketWebsite(request)
        case .getBucketNotification: try await getBucketNotification(request)
        case .putBucketNotification: try await putBucketNotification(request)
        case .listenBucketNotification: try await listenBucketNotification(request)
        case .getBucketVersioning: try await getBucketVersioning(request)
        case .putBucketVersioning: try await putBucketVersioning(request)
        case .getObjectLockConfiguration: try await getObjectLockConfiguration(request)
        case .putObjectLockConfiguration: try await putObjectLockConfiguration(request)
        case .getBucketLifecycle: try await getBucketLifecycle(request)
        case .putBucketLifecycle: try await putBucketLifecycle(request)
        case .deleteBucketLifecycle: try await deleteBucketLifecycle(request)
        case .getBucketTagging: try await getBucketTagging(request)
        case .putBucketTagging: try await putBucketTagging(request)
        case .deleteBucketTagging: try await deleteBucketTagging(request)
        case .getBucketEncryption: try await getBucketEncryption(request)
        case .putBucketEncryption: try await putBucketEncryption(request)
        case .deleteBucketEncryption: try await deleteBucketEncryption(request)
        // The others are answered or refused before authorization.
        default: throw S3Error(.methodNotAllowed)
        }
    }
}
