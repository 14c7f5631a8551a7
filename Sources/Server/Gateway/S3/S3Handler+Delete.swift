import Access
import HTTPServer
import Core
import HTTPTypes
import ObjectStore
import S3

/// DeleteObject and DeleteObjects.
extension S3Handler {
    private typealias Outcome = Result<DeleteResult, S3Error>

    /// What authorization has decided for one entry of DeleteObjects.
    private enum Permission {
        case allowed(bypassesGovernance: Bool)
        case denied(AccessGrant.Outcome)

        var denial: AccessGrant.Outcome? { if case .denied(let why) = self { why } else { nil } }
    }

    func deleteObject(_ request: S3Request) async throws -> Reply {
        let conditions = WriteConditions(try WriteConditionHeaders(request.headers))
        if try MinIOExtensions.forcesDelete(request.headers) {
            guard conditions == WriteConditions(), request.versionText == nil else {
                throw S3Error(
                    .invalidRequest, "A forced delete takes neither a version id nor a condition.")
            }
            try await purge(request)
            return Reply(204)
        }
        let result = try await request.objects.delete(
            try request.address(), conditions: conditions,
            bypassesGovernance: request.bypassesGovernance, owner: request.markerOwner)
        var reply = Reply(204)
        if let version = result.version { reply.fields[.versionID] = version.description }
        if result.isDeleteMarker { reply.fields[.deleteMarker] = "true" }
        return reply
    }

    func deleteObjects(_ request: S3Request) async throws -> Reply {
        let bypasses = try asksToBypass(request)
        let document = try DeleteDocument(
            try await document(of: request), isLenient: configuration.isLenient)
        let bucket = try await currentSettings(of: try request.bucketAccess())
        var permissions: [Permission] = []
        for entry in document.entries {
            permissions.append(
                try await authorize(entry, bypasses: bypasses, in: bucket, request.grant))
        }
        try await request.audit?.admit(
            deleting: document.entries, denials: permissions.map(\.denial))
        let outcomes = try await delete(document.entries, permissions, request)
        var xml = XMLWriter(capacity: 4096)
        xml.openRoot("DeleteResult")
        for (entry, outcome) in zip(document.entries, outcomes) {
            if document.isQuiet, case .success = outcome { continue }
            Self.write(outcome, of: entry, to: &xml)
        }
        xml.close("DeleteResult")
        return .xml(200, xml.bytes)
    }

    private static func write(
        _ outcome: Outcome, of entry: DeleteDocument.Entry, to xml: inout XMLWriter
    ) {
        let name = if case .success = outcome { "Deleted" } else { "Error" }
        xml.open(name)
        xml.element("Key", String(decoding: entry.key, as: UTF8.self).excerpt())
        if let version = entry.version { xml.element("VersionId", version) }
        switch outcome {
        case .success(let result) where result.isDeleteMarker:
            xml.element("DeleteMarker", true)
            xml.element("DeleteMarkerVersionId", (result.version ?? .null).description)
        case .success: break
        case .failure(let error):
            xml.element("Code", error.code.rawValue)
            xml.element("Message", error.message)
        }
        xml.close(name)
    }

    /// The bucket's settings may have changed while the body arrived.
    func currentSettings(of bucket: BucketAccess) async throws -> BucketAccess {
        guard let current = try await access.bucket(named: bucket.info.name),
            current.info.id == bucket.info.id
        else { return bucket }
        return current
    }

    private func authorize(
        _ entry: DeleteDocument.Entry, bypasses: Bool, in bucket: BucketAccess, _ grant: AccessGrant
    ) async throws -> Permission {
        var accessRequest = AccessGrant.AccessRequest(
            .deleteObject, on: entry.key, version: entry.version, in: bucket, .new)
        accessRequest.overrides[.ifMatch] = entry.ifMatch
        let decision = try grant.decide(accessRequest) ?? .noGrant
        guard decision.isAllowed else {
            return .denied(.init(action: accessRequest.action, decision: decision))
        }
        if let etag = entry.ifMatch, etag != "*", (try? DeleteEntry(entry, in: bucket.info)) != nil
        {
            let (read, readRequest) = try await decideETagComparison(
                entry.key, version: entry.version, in: bucket, grant)
            guard read.isAllowed else {
                return .denied(.init(action: readRequest.action, decision: read))
            }
        }
        grant.record(decision, on: accessRequest)
        accessRequest.action = .bypassGovernanceRetention
        return .allowed(bypassesGovernance: try bypasses && grant.allows(accessRequest))
    }

    /// - Returns: The outcome of each entry.
    /// - Throws: An error that concerns all keys.
    private func delete(
        _ entries: [DeleteDocument.Entry], _ permissions: [Permission], _ request: S3Request
    ) async throws -> [Outcome] {
        let audit = request.audit
        let bucket = try request.bucketAccess().info
        var outcomes = [Outcome](repeating: .failure(S3Error(.internalError)), count: entries.count)
        var accepted: [DeleteEntry] = []
        var positions: [Int] = []
        for (index, entry) in entries.enumerated() {
            switch permissions[index] {
            case .denied(let why): outcomes[index] = .failure(why.decision.error(for: why.action))
            case .allowed(let bypassesGovernance):
                do {
                    accepted.append(
                        try DeleteEntry(entry, in: bucket, bypassesGovernance: bypassesGovernance))
                    positions.append(index)
                } catch {
                    outcomes[index] = .failure(error)
                    audit?.deleted(at: index, error: error)
                }
            }
        }
        let results = try await request.objects.delete(
            accepted, in: bucket, owner: request.markerOwner)
        for (index, result) in zip(positions, results) {
            outcomes[index] = result.mapError(S3Error.init(storeError:))
            switch outcomes[index] {
            case .success: audit?.deleted(at: index, error: nil)
            case .failure(let error): audit?.deleted(at: index, error: error)
            }
        }
        return outcomes
    }
}

extension S3Request {
    /// `nil` for the bucket's owner, to whom an anonymous client's delete markers belong too.
    fileprivate var markerOwner: String? { user == authorizedBucket?.owner ? nil : user }
}

extension DeleteEntry {
    /// - Throws: As in S3, `NoSuchVersion` for a malformed version id; a key's own errors.
    fileprivate init(
        _ entry: DeleteDocument.Entry, in bucket: BucketInfo, bypassesGovernance: Bool = false
    ) throws(S3Error) {
        let key: ObjectKey
        do { key = try ObjectKey(entry.key) } catch { throw S3Error(storeError: error) }
        let version = entry.version.flatMap { VersionID(text: $0, in: bucket) }
        guard version != nil || entry.version == nil else { throw S3Error(.noSuchVersion) }
        var conditions = WriteConditions(ifMatch: entry.ifMatch)
        conditions.size = entry.size
        conditions.modified = entry.modified
        self.init(
            key: key, version: version, conditions: conditions,
            bypassesGovernance: bypassesGovernance)
    }
}
