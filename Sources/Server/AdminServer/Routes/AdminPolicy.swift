import Access
import AdminAPI
import Core
import ObjectStore
import S3

/// `dstnode policy explain`: gathers the policies and facts that would apply to a request, and
/// evaluates them with the same `Authorizer` as real requests.
struct AdminPolicy: AdminHandlers {
    let context: AdminContext
    let keys: AccessKeys

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.policy.explain) {
            let query = try $0.body()
            return try await explain(query)
        }
    }

    private func explain(_ query: PolicyExplainRequest) async throws -> PolicyExplanation {
        guard let action = PolicyAction(name: query.action) else {
            return try await explainService(query)
        }
        let (name, key) = try Self.target(query.resource, of: action)
        let resource =
            key.map { PolicyResource(bucket: name, key: $0) } ?? PolicyResource(bucket: name)
        let caller = try await caller(of: query)
        var facts = try facts(of: query, action, by: caller)
        var rules: BucketRules?
        var object: ObjectInfo?
        if action.scope != .service && action != .createBucket {
            guard let bucket = try await context.access.bucket(named: name, isCurrent: true) else {
                throw S3Error(.noSuchBucket)
            }
            rules = try BucketRules(bucket)
            facts.resourceOwner = bucket.owner
            if let key {
                let version = try VersionID(requested: facts.overrides[.versionID], in: bucket.info)
                object = try await head(
                    ObjectAddress(bucket: bucket.info, key: ObjectKey(key), version: version))
                facts.existingTags = object?.tags.map { TagSet($0) }
            }
        }
        let isWrite = [.putObject, .deleteObject, .abortMultipartUpload].contains(action)
        let decision = authorizer(of: caller, facts).decision(
            action, on: resource, in: rules, object: object.map { ObjectFacts($0) } ?? .stored(nil))
        var explanation = caller.explanation(
            of: action.name, on: resource.description, decision, with: ("bucket", rules?.policy)
        ) {
            $0.explain(action, on: resource, in: facts)
        }
        if key != nil, object == nil, !isWrite {
            explanation.notes.append(
                "The object does not exist. The answer is for a private object of the bucket's "
                    + "owner; a real request gets 404 with s3:ListBucket, and otherwise 403.")
        }
        explanation.notes += try await notes(on: rules?.policy, "bucket", of: rules?.owner)
        return explanation
    }

    /// A stored policy may name a user or a key that was deleted, or that was never checked.
    func notes(on policy: Policy?, _ kind: String, of owner: String?) async throws -> [String] {
        guard let policy, policy.namesCallers else { return [] }
        let callers = try await context.access.callers(with: keys)
        do {
            try policy.checkDenies(against: callers, owner: owner)
            return []
        } catch {
            return ["The \(kind) policy needs correcting: \(error.message)"]
        }
    }

    /// - Returns: An empty name for the service.
    private static func target(_ resource: String?, of action: PolicyAction) throws(S3Error)
        -> (bucket: String, key: [UInt8]?)
    {
        var path = Array((resource ?? "").utf8)[...]
        let arn = "arn:aws:s3:::".utf8
        if path.starts(with: arn) { path = path.dropFirst(arn.count) }
        let parts = path.split(
            separator: UInt8(ascii: "/"), maxSplits: 1, omittingEmptySubsequences: false)
        let bucket = String(decoding: parts[0], as: UTF8.self)
        let key = parts.count == 2 && !parts[1].isEmpty ? Array(parts[1]) : nil
        let scope: PolicyAction.Scope = path.isEmpty ? .service : key == nil ? .bucket : .object
        guard scope == action.scope else {
            let needed =
                switch action.scope {
                case .service: "no resource"
                case .bucket: "a BUCKET without a key"
                case .object: "a BUCKET/KEY"
                }
            throw S3Error(.invalidRequest, "\(action.name) takes \(needed).")
        }
        guard scope == .service || BucketName.isValid(bucket) else {
            throw S3Error(.invalidBucketName)
        }
        if let key { try KeyRules.check(key) }
        return (bucket, key)
    }

    /// - Returns: `nil` if there is no such object.
    private func head(_ address: ObjectAddress) async throws -> ObjectInfo? {
        do {
            return try await context.objects.info(of: address, authorize: nil)
        } catch {
            if error.isAbsence { return nil }
            throw error
        }
    }
}
