import HTTPServer
import HTTPTypes
import Messages
import ObjectStore
import S3

/// Object lock's settings. The catalogue enforces them when it applies a change; a gateway
/// validates and authorizes, and caches nothing.
extension S3Handler {
    // MARK: Buckets

    func getObjectLockConfiguration(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess().info
        let settings = try await request.objects.settings(of: bucket)
        guard settings.isLockEnabled else {
            throw S3Error(.objectLockConfigurationNotFound, details: [("BucketName", bucket.name)])
        }
        let retention = settings.defaultRetention.map(DefaultRetention.init)
        return .xml(200, ObjectLockConfiguration(defaultRetention: retention).document)
    }

    func putObjectLockConfiguration(_ request: S3Request) async throws -> Reply {
        let configuration = try ObjectLockConfiguration(
            document: try await settings(of: request, bytesMax: ObjectLockConfiguration.bytesMax))
        try await request.grant.checkBeforeCommit()
        try await request.objects.enableObjectLock(
            defaultRetention: configuration.defaultRetention?.stored,
            of: try request.bucketAccess().info)
        return Reply(200)
    }

    // MARK: Objects

    func getObjectRetention(_ request: S3Request) async throws -> Reply {
        guard let retention = try await protection(request).retention else {
            throw S3Error(.noSuchObjectLockConfiguration)
        }
        return .xml(200, Retention(retention).document)
    }

    func putObjectRetention(_ request: S3Request) async throws -> Reply {
        let retention = try Retention.parse(document: request.document, now: clocks.wall)
        try await request.grant.checkBeforeCommit()
        return Self.changed(
            try await request.objects.setRetention(
                retention?.stored, of: try request.address(),
                bypassesGovernance: request.bypassesGovernance, checksTags: request.checksTags,
                authorize: request.objectCheck))
    }

    func getObjectLegalHold(_ request: S3Request) async throws -> Reply {
        guard let isOn = try await protection(request).legalHold else {
            throw S3Error(.noSuchObjectLockConfiguration)
        }
        return .xml(200, (isOn ? LegalHold.on : .off).document)
    }

    func putObjectLegalHold(_ request: S3Request) async throws -> Reply {
        let hold = try LegalHold(document: request.document)
        try await request.grant.checkBeforeCommit()
        return Self.changed(
            try await request.objects.setLegalHold(
                hold == .on, of: try request.address(), checksTags: request.checksTags,
                authorize: request.objectCheck))
    }

    /// The lock of the version that a request creates. A copy does not inherit its source's.
    func newProtection(_ request: S3Request) throws(S3Error) -> ObjectProtection {
        let lock = try ObjectLockHeaders(request.headers, now: clocks.wall)
        var protection = ObjectProtection()
        protection.retention = lock.retention?.stored
        protection.legalHold = lock.legalHold.map { $0 == .on }
        return protection
    }

    private func protection(_ request: S3Request) async throws -> ObjectInfo {
        try await request.objects.protection(
            of: try request.address(), authorize: request.objectCheck)
    }

    private static func changed(_ info: ObjectInfo) -> Reply {
        var reply = Reply(200)
        ObjectFields.addVersion(of: info, to: &reply.fields)
        return reply
    }
}
