import AdminAPI
import AdminServer
import Access
import HTTPServer
import Core
import ObjectStore
import S3

/// Reports to a caller which actions the authorizer would allow it. The response gives no reasons,
/// which would reveal a bucket's policy.
extension AdminHandler {
    func permissions(
        _ exchange: Exchange, of identity: Authenticator.Identity
    ) async throws -> Reply {
        if exchange.head.method == "GET" {
            let authorizer = try await context.authorizer(of: identity, exchange)
            return try .json(CallerReport(account: identity.user, authorizer))
        }
        let body = try await exchange.collect(
            identity.proof, bytesMax: adminAPI.permissions.check.operation.bodyBytesMax,
            tooLarge: .entityTooLarge
        ) { bytes in
            exchange.reservation = try await context.objects.reserveMemory(
                ObjectStoreLimits.smallStreamBytesMin + bytes * GatewayLimits.documentMemoryFactor)
        }
        let query = try PermissionQuery.parse(body)
        let grant = AccessGrant(
            try await context.authorizer(of: identity, exchange), identity: identity, gate: gate)
        let isNew = query.isNew == true
        let bucket = isNew ? nil : try await access.bucket(named: query.bucket)
        var allowed: [Bool] = []
        for check in query.checks {
            let action = try check.validAction()
            let head = try check.head(basedOn: exchange.head)
            let parameters = try S3Query(head.query)
            grant.changeContext { context in
                (context.headers, context.query) = (head.headers, parameters)
                context.isObjectCreation = action == .putObject ? true : nil
                (context.requestTags, context.retention, context.legalHold) = (nil, nil, nil)
                if action.scope == .object { context.readSettings(of: .putObject) }
            }
            if isNew && check.key == nil || action == .createBucket || action.scope == .service {
                let resource: PolicyResource =
                    action.scope == .service ? .service : .init(bucket: query.bucket)
                allowed.append(try grant.allows(.init(action: action, resource: resource)))
            } else {
                guard let bucket else { throw S3Error(.noSuchBucket) }
                allowed.append(try await isPermitted(action, check, in: bucket, grant))
            }
        }
        return try .json(PermissionResults(allowed: allowed))
    }

    private func isPermitted(
        _ action: PolicyAction, _ check: PermissionQuery.Check, in bucket: BucketAccess,
        _ grant: AccessGrant
    ) async throws -> Bool {
        guard let key = check.key.map({ Array($0.utf8) }) else {
            return try grant.allows(.init(action, on: bucket))
        }
        let version = check.versionId.flatMap { VersionID(text: $0, in: bucket.info) }
        guard version != nil || check.versionId == nil else {
            throw S3Error(.invalidRequest, "The versionId of a check is invalid.")
        }
        let writes: [PolicyAction] = [.putObject, .deleteObject, .deleteObjectVersion]
        var accessRequest = AccessGrant.AccessRequest(
            action, on: key, version: check.versionId, in: bucket,
            writes.contains(action) ? .new : .unknown)
        // As in a real request, only a caller that may list can distinguish a missing object from a
        // denial.
        let hidesAbsence = try !writes.contains(action) && !grant.mayList(key, in: bucket).isAllowed
        if let decision = try grant.decide(accessRequest), !(decision.isAllowed && hidesAbsence) {
            return decision.isAllowed
        }
        let address = ObjectAddress(
            bucket: bucket.info, key: try ObjectKey(key),
            version: version)
        do {
            accessRequest.object = ObjectFacts(
                try await context.objects.info(of: address, authorize: nil))
        } catch {
            guard error.isAbsence else { throw error }
            if hidesAbsence { return false }
            accessRequest.object = .stored(nil)
        }
        return try grant.allows(accessRequest)
    }
}
