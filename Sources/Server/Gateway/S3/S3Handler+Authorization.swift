import Audit
import Access
import AdminAPI
import HTTPServer
import Core
import Messages
import ObjectStore
import S3

/// A request whose sender is known, before it is authorized.
struct S3Call {
    let exchange: Exchange
    /// Includes the headers that a presigned URL's query or a form's fields stand for.
    var head: S3RequestHead
    var target: S3Target
    var query: S3Query
    /// `nil` for an anonymous request.
    var identity: Authenticator.Identity?
    /// `nil` where the audit log is off.
    let audit: RequestAudit?
    /// A missing key is 404 wherever an object of that name would be readable.
    var isWebsite = false
}

/// Authorizes S3 requests. This is the only way to get an ``S3Request``, and so to run an
/// operation.
extension S3Handler {
    private typealias AccessRequest = AccessGrant.AccessRequest

    /// Runs `body` if the caller may perform the operation.
    ///
    /// The request is pinned to the buckets that it was authorized for. The watch may still show a
    /// bucket that has been deleted and created again; the request is then authorized again.
    func authorized<Value>(
        _ operation: S3Operation, _ call: S3Call, _ body: (S3Request) async throws -> Value
    ) async throws -> Value {
        if operation == .postObject || call.isWebsite {
            call.audit?.names(bucket: call.target.bucket, key: call.target.key)
        }
        var call = call
        call.dropIgnoredACL(of: operation)
        var request = try await resolve(operation, call, isCurrent: false)
        do {
            return try await run(operation, request, call, body)
        } catch {
            guard Self.mayStemFromStaleBucket(error, request),
                case let current = try await resolve(operation, call, isCurrent: true),
                current.bucketIDs != request.bucketIDs
            else {
                call.exchange.grant = request.grant
                throw error
            }
            guard call.exchange.receivedBytes == 0 else {
                throw ObjectStoreError.slowDown("the bucket was created again during the request")
            }
            request = current
            return try await run(operation, request, call, body)
        }
    }

    /// ``AccessStore/change(_:plan:)`` that authorizes again by the settings it replaces.
    func changeDocuments(
        _ request: S3Request, plan: (BucketAccess) async throws -> DocumentChange
    ) async throws {
        try await access.change(try request.bucketAccess()) { current in
            try request.grant.check(against: current)
            return try await plan(current)
        }
    }

    private static func mayStemFromStaleBucket(_ error: any Error, _ request: S3Request) -> Bool {
        if error as? ObjectStoreError == .noSuchBucket { return request.authorizedBucket != nil }
        guard let user = request.user, (error as? S3Error)?.code == .accessDenied else {
            return false
        }
        return [request.authorizedBucket, request.source?.bucket].contains {
            $0 != nil && $0?.owner != user
        }
    }

    private func run<Value>(
        _ operation: S3Operation, _ request: S3Request, _ call: S3Call,
        _ body: (S3Request) async throws -> Value
    ) async throws -> Value {
        try await authorize(operation, request, isWebsite: call.isWebsite)
        let headers =
            operation.continuesUpload
            ? try await headersBeyondUpload(of: request, operation) : request.headers
        try HeaderRules.check(headers, of: operation, method: call.head.method)
        request.encryption = try EncryptionHeaders(headers, of: operation)
        if request.encryption.asksForKMS || request.encryption.hasKey {
            try checkEncryption(of: request, operation)
        }
        if request.user == nil {
            try context.admitAnonymous(request, isTransfer: operation.isTransfer)
        }
        try await call.audit?.admit()
        if let requester = request.requester(of: operation) {
            request.updateCaller { $0.requester = requester }
        }
        let value: Value
        if let ticket = call.exchange.ticket {
            value = try await context.throttled(request, ticket, body)
        } else {
            value = try await body(request)
        }
        guard request.grant.hasCheckedObject || !request.readsObject else {
            logger.error(
                "an operation used an object without its access check",
                metadata: ["operation": "\(operation.name)"])
            throw S3Error(.internalError)
        }
        return value
    }

    // MARK: The caller and the buckets

    private func resolve(
        _ operation: S3Operation, _ call: S3Call, isCurrent: Bool
    ) async throws -> S3Request {
        guard let requirement = operation.requirement else {
            throw Self.refusal(of: operation, in: call)
        }
        let grant = AccessGrant(
            try await context.authorizer(of: call.identity, call.exchange, call: call),
            identity: call.identity, gate: gate)
        call.exchange.grant = grant
        if let account = call.identity?.user, !grant.isRevocation(call.query) {
            try context.admit(call.exchange, for: account, isTransfer: operation.isTransfer)
        }
        let request = S3Request(
            call,
            proof: try call.identity?.proof ?? SigV4Proof(anonymous: call.head, query: call.query),
            grant: grant,
            objects: context.objects(for: QueueClient(name: call.identity?.queueName ?? "")))
        if operation.takesVersion { request.versionText = call.query["versionId"] }
        if call.identity == nil, access.blocksPublicAccess {
            // Before the look-up, so that the response does not reveal which buckets exist.
            try grant.require(AccessRequest(action: requirement.action, resource: .service))
        }
        guard requirement.subject != .account else { return request }
        // Read settings linearizably. An object's own look-up in the pinned bucket is linearizable
        // too.
        request.authorizedBucket = try await bucket(
            try request.bucket(), isCurrent: isCurrent || requirement.subject == .bucket)
        call.exchange.varyByOrigin(ifRulesIn: request.authorizedBucket)
        if operation.hasCopySource {
            let source = try CopySource(call.head.headers["x-amz-copy-source"] ?? "")
            request.source = (try await bucket(source.bucket, isCurrent: isCurrent), source)
        }
        return request
    }

    private static func refusal(of operation: S3Operation, in call: S3Call) -> S3Error {
        if call.identity == nil { return S3Error(.accessDenied) }
        if call.query.parameters.contains(where: { $0.name.hasPrefix("replication-reset") }) {
            return MinIOUnsupported.error("?replication-reset", "Use `dstnode replication resync`.")
        }
        guard case .notImplemented(let what) = operation else { return S3Error(.methodNotAllowed) }
        return .notImplemented(what)
    }

    private func bucket(_ name: String, isCurrent: Bool) async throws -> BucketAccess {
        if let bucket = try await access.bucket(named: name, isCurrent: isCurrent) { return bucket }
        guard let directories = features.directories else {
            throw ObjectStoreError.noSuchBucket
        }
        try await directories.synchronize()
        guard let bucket = try await access.bucket(named: name, isCurrent: true) else {
            throw ObjectStoreError.noSuchBucket
        }
        return bucket
    }

    // MARK: The permissions

    private func authorize(
        _ operation: S3Operation, _ request: S3Request, isWebsite: Bool
    ) async throws {
        guard let requirement = operation.requirement else { throw S3Error(.accessDenied) }
        let grant = request.grant
        if let isCreation = operation.isObjectCreation {
            grant.changeContext { $0.isObjectCreation = isCreation }
        }
        let action = requirement.action
        guard let bucket = request.authorizedBucket else {
            return try await authorizeAccount(operation, action, request)
        }
        let key = request.target.key ?? []
        let version = request.versionText
        try request.checkExpectedOwners(for: version == nil ? action : action.withVersion)
        let actions = [action] + operation.additionalActions(request.headers, owner: bucket.owner)
        grant.changeContext { $0.readSettings(of: operation) }
        switch requirement.subject {
        case .bucket where operation == .listenBucketNotification:
            try authorizeListening(request, to: bucket)
        case .account, .bucket, .listing:
            try authorizeBucket(operation, AccessRequest(action, on: bucket), grant)
        case .key:
            for action in actions {
                try grant.require(
                    AccessRequest(action, on: key, version: version, in: bucket, .new))
            }
        case .object:
            try await authorizeObject(operation, actions, request, isWebsite: isWebsite)
        case .upload: try await authorizeUpload(operation, action, request, in: bucket)
        case .eachKey:
            if !grant.authorizer.mayDeleteAnyKey(in: try BucketRules(bucket)) {
                try grant.enforce(.noGrant, on: AccessRequest(action, on: bucket))
            }
        }
        if operation.comparesETag(request.headers) {
            let (decision, accessRequest) = try await decideETagComparison(
                key, version: version, in: bucket, grant)
            if !decision.isAllowed { try grant.enforce(decision, on: accessRequest) }
        }
        if operation == .deleteObject || operation == .putObjectRetention {
            request.bypassesGovernance =
                try asksToBypass(request)
                && grant.allows(
                    AccessRequest(
                        .bypassGovernanceRetention, on: key, version: version, in: bucket, .new)
                )
        }
        try authorizeSource(operation, request)
    }

    func asksToBypass(_ request: S3Request) throws(S3Error) -> Bool {
        try ObjectLockHeaders.bypassesGovernance(request.headers)
    }

    /// An operation on an existing object. A body that conditions may ask about is read here:
    /// before the decision only if a policy has such a condition.
    private func authorizeObject(
        _ operation: S3Operation, _ actions: [PolicyAction], _ request: S3Request,
        isWebsite: Bool
    ) async throws {
        let grant = request.grant
        let bucket = try request.bucketAccess()
        let authorizer = grant.authorizer
        let rules = try BucketRules(bucket)
        request.checksTags = authorizer.usesCondition(.existingObjectTag, in: rules)
        let readsFirst =
            operation.conditionalDocumentBytesMax != nil
            && ConditionKey.inDocuments.contains { authorizer.usesCondition($0, in: rules) }
        if readsFirst, request.user == nil {
            try await context.beforeAuthentication(request.exchange) {
                try await readDocument(of: operation, request)
            }
        } else if readsFirst {
            try await readDocument(of: operation, request)
        }
        request.read(
            checkedBy: try authorizeRead(
                actions, request.target.key ?? [], version: request.versionText, in: bucket, grant,
                isWebsite: isWebsite))
        if !readsFirst, operation.conditionalDocumentBytesMax != nil {
            try await readDocument(of: operation, request)
        }
    }

    private func readDocument(of operation: S3Operation, _ request: S3Request) async throws {
        guard let bytesMax = operation.conditionalDocumentBytesMax else { return }
        let document = try await settings(of: request, bytesMax: bytesMax)
        request.document = document
        request.grant.changeContext { $0.readSettings(of: operation, document: document) }
    }

    private func authorizeSource(_ operation: S3Operation, _ request: S3Request)
        throws(S3Error)
    {
        guard let (bucket, source) = request.source else { return }
        var ifTagged: [AccessRequest] = []
        if operation.copiesTags(request.headers) {
            let key = request.target.key ?? []
            let destination = try request.bucketAccess()
            ifTagged = [
                AccessRequest(
                    .getObjectTagging, on: source.key, version: source.version, in: bucket, .unknown
                ),
                AccessRequest(.putObject, on: key, in: destination, .new),
                AccessRequest(.putObjectTagging, on: key, in: destination, .new),
            ]
        }
        request.read(
            checkedBy: try authorizeRead(
                [.getObject], source.key, version: source.version, in: bucket, request.grant,
                ifTagged: ifTagged))
    }

    private func authorizeAccount(
        _ operation: S3Operation, _ action: PolicyAction, _ request: S3Request
    ) async throws {
        let grant = request.grant
        let resource = request.target.bucket.map { PolicyResource(bucket: $0) } ?? .service
        if operation == .createBucket, request.user != nil {
            let bucket = try CreateBucketDocument(try await document(of: request))
            request.newBucket = bucket
            grant.changeContext {
                ($0.locationConstraint, $0.requestTags) = (bucket.locationConstraint, bucket.tags)
            }
        }
        try request.checkExpectedOwners(for: action)
        if operation == .listBuckets, let visible = try await visibleBuckets(request) {
            request.visibleBuckets = visible
            return
        }
        let additional = operation.additionalActions(request.headers, owner: request.user ?? "")
        for action in [action] + additional {
            try grant.require(AccessRequest(action: action, resource: resource))
        }
        guard !request.newBucket.tags.isEmpty else { return }
        // Policies that predate s3:TagResource allow the same result in two requests.
        let tagging = AccessRequest(action: .tagResource, resource: resource)
        if case .notAllowed? = try grant.decide(tagging),
            try grant.allows(AccessRequest(action: .putBucketTagging, resource: resource))
        {
            return
        }
        try grant.require(tagging)
    }

    private func authorizeBucket(
        _ operation: S3Operation, _ accessRequest: AccessRequest, _ grant: AccessGrant
    ) throws(S3Error) {
        // HeadBucket lists no key, which a key that is restricted to a prefix may do anywhere.
        if operation == .headBucket {
            let query = try S3Query("")
            grant.changeContext { $0.query = query }
            if case .notAllowed? = try grant.decide(accessRequest), grant.importedUser == nil {
                let query = try S3Query("max-keys=0")
                grant.changeContext { $0.query = query }
            }
        }
        try grant.require(accessRequest)
    }

    /// Decides what does not depend on the object, and leaves the rest to the returned check.
    private func authorizeRead(
        _ actions: [PolicyAction], _ key: [UInt8], version: String?, in bucket: BucketAccess,
        _ grant: AccessGrant, isWebsite: Bool = false, ifTagged: [AccessRequest] = []
    ) throws(S3Error) -> ObjectAuthorizer {
        var undecided: [AccessRequest] = []
        var revealsAbsence = isWebsite
        for action in actions {
            var accessRequest = AccessRequest(
                action, on: key, version: version, in: bucket, .unknown)
            var decision = try grant.decide(accessRequest)
            // A client that is denied the object may still learn that there is none.
            if decision == .noGrant, try grant.mayList(key, in: bucket).isAllowed { decision = nil }
            if let decision {
                try grant.enforce(decision, on: accessRequest)
            } else {
                undecided.append(accessRequest)
            }
            guard revealsAbsence else { continue }
            accessRequest.object = .stored(nil)
            revealsAbsence = try grant.decide(accessRequest)?.isAllowed == true
        }
        return grant.objectCheck(
            undecided, key: key, in: bucket, revealsAbsence: revealsAbsence, ifTagged: ifTagged)
    }

    /// Whether a write may compare the key's ETag.
    func decideETagComparison(
        _ key: [UInt8], version: String?, in bucket: BucketAccess, _ grant: AccessGrant
    ) async throws -> (AccessDecision, AccessGrant.AccessRequest) {
        var accessRequest = AccessRequest(
            .getObject, on: key, version: version, in: bucket, .unknown)
        if let decision = try grant.decide(accessRequest) { return (decision, accessRequest) }
        let address = ObjectAddress(
            bucket: bucket.info, key: try ObjectKey(key),
            version: try VersionID(requested: version, in: bucket.info))
        do {
            accessRequest.object = ObjectFacts(
                try await context.objects.info(of: address, authorize: nil))
        } catch {
            guard error.isAbsence else { throw error }
            let listing = try grant.mayList(key, in: bucket)
            if listing.isAllowed { return (listing, accessRequest) }
            accessRequest.object = .stored(nil)
        }
        return (try grant.decide(accessRequest) ?? .noGrant, accessRequest)
    }

    private func authorizeUpload(
        _ operation: S3Operation, _ action: PolicyAction, _ request: S3Request,
        in bucket: BucketAccess
    ) async throws {
        let grant = request.grant
        let own = ObjectFacts.upload(initiator: request.initiator)
        var accessRequest = AccessRequest(action, on: request.target.key ?? [], in: bucket, own)
        let requester = grant.authorizer.requester
        if request.user == bucket.owner, try bucket.policy == nil, requester.keyPolicy == nil,
            requester.sessionPolicy == nil, requester.identityPolicies == nil
        {
            return try grant.require(accessRequest)
        }
        if let upload = try await findUpload(request) {
            accessRequest.object = .upload(initiator: upload.initiator)
            var headers = S3Headers(upload.policyHeaders.map { ($0.name, $0.value) })
            for (name, value) in request.headers where !S3Operation.isInheritedByParts(header: name)
            {
                headers.append(name, value)
            }
            grant.changeContext {
                $0.headers = headers
                $0.readSettings(of: operation)
            }
            if upload.isReplica, action == .putObject {
                try grant.require(
                    AccessRequest(.replicateObject, on: request.target.key ?? [], in: bucket, .new))
            }
        } else {
            // The upload and its stored headers no longer exist, so nothing can be written. The
            // response is NoSuchUpload, or that of the completion which this request repeats.
            grant.changeContext { $0.unknownKeys = ConditionKey.inheritedByParts }
            // Only a client that could have initiated the upload learns that there is none.
            var creation = accessRequest
            creation.action = .putObject
            if try grant.decide(creation)?.isAllowed != true { accessRequest.object = .new }
        }
        try grant.require(accessRequest)
    }

    func findUpload(_ request: S3Request) async throws -> UploadInfo? {
        guard UploadID(hex: request.query["uploadId"] ?? "") != nil else { return nil }
        let address = try request.upload()
        do {
            return try await request.objects.upload(address)
        } catch {
            guard error == .noSuchUpload else { throw error }
            return nil
        }
    }
}
