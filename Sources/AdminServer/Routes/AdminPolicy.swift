import Access
import HTTPServer
import AdminAPI
import Core
import ObjectStore
import S3

/// `dstnode policy explain`: gathers what a request would meet, and asks the same `Authorizer`.
struct AdminPolicy: AdminRoute {
    let context: AdminContext
    let keys: AccessKeys

    private struct Caller {
        var requester = Requester(user: nil)
        var principal = PolicyPrincipal.anonymous
        /// Why its requests fail before they are authorized.
        var refusal: String?
    }

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        guard exchange.head.method == "POST", exchange.head.path == AdminPaths.explainPolicy else {
            return nil
        }
        let question = try AdminBody.decode(
            PolicyQuestion.self, from: body,
            fields: ["action", "resource", "user", "accessKey", "sessionPolicy", "conditions"])
        try await context.require(FeatureVersion.recovery, for: "Explaining a policy")
        return try AdminApplication.json(try await explain(question))
    }

    private func explain(_ question: PolicyQuestion) async throws -> PolicyExplanation {
        guard let action = PolicyAction(name: question.action) else {
            throw S3Error(
                .invalidRequest, "The action is unknown. Give one such as s3:GetObject.")
        }
        let (name, key) = try Self.target(question.resource, of: action)
        let resource =
            key.map { PolicyResource(bucket: name, key: $0) } ?? PolicyResource(bucket: name)
        let caller = try await caller(of: question)
        var facts = try facts(of: question, action, by: caller.principal)
        var rules: BucketRules?
        var object: ObjectInfo?
        if action.scope != .service && action != .createBucket {
            guard let bucket = try await context.access.bucket(named: name, isCurrent: true) else {
                throw S3Error(.noSuchBucket)
            }
            rules = try BucketRules(bucket)
            facts.resourceOwner = bucket.owner
            if let key {
                let version = try VersionID(requested: facts.overrides[.versionID])
                object = try await head(
                    ObjectAddress(bucket: bucket.info, key: ObjectKey(key), version: version))
                facts.existingTags = object?.tags.map { TagSet($0) }
            }
        }
        let authorizer = Authorizer(
            requester: caller.requester, context: facts,
            blocksPublicAccess: context.access.blocksPublicAccess)
        let isWrite = [.putObject, .deleteObject, .abortMultipartUpload].contains(action)
        let decision = authorizer.decision(
            action, on: resource, in: rules, object: object.map { ObjectFacts($0) } ?? .stored(nil))
        var explanation = PolicyExplanation(
            action: action.name, resource: resource.description, user: caller.requester.user,
            isAllowed: caller.refusal == nil && decision.isAllowed,
            reason: caller.refusal ?? decision.description)
        if key != nil, object == nil, !isWrite {
            explanation.notes.append(
                "The object does not exist. The answer is for a private object of the bucket's "
                    + "owner; a real request gets 404 with s3:ListBucket, and otherwise 403.")
        }
        explanation.notes += notes(on: rules?.policy)
        let policies = [
            ("key", caller.requester.keyPolicy), ("session", caller.requester.sessionPolicy),
            ("bucket", rules?.policy),
        ]
        explanation.statements = policies.flatMap { kind, policy in
            (policy?.explain(action, on: resource, in: facts) ?? []).map {
                PolicyExplanation.Statement(
                    policy: kind, statement: $0.statement.description,
                    effect: $0.isDeny ? "Deny" : "Allow", mismatch: $0.mismatch)
            }
        }
        return explanation
    }

    /// A stored policy may name a user or a key that was deleted, or that was never checked.
    private func notes(on policy: Policy?) -> [String] {
        do {
            try policy?.checkDenies(against: context.access.callers(with: keys))
            return []
        } catch {
            return ["A Deny of the bucket policy needs correcting: \(error.message)"]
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

    private func caller(of question: PolicyQuestion) async throws -> Caller {
        var caller = Caller()
        switch (question.user, question.accessKey) {
        case (nil, nil):
            guard question.sessionPolicy == nil else {
                throw S3Error(.invalidRequest, "An anonymous request has no session policy.")
            }
        case (let user?, nil):
            guard context.access.userExists(user) else { throw S3Error(.noSuchUser) }
            caller.requester = Requester(user: user)
            caller.principal = .user(name: user, accessKeyID: "")
            if context.follower.state.users[user]?.isEnabled == false {
                caller.refusal = "denied: the user is disabled"
            }
        case (nil, let id?):
            guard let entry = keys.entry(id) else { throw S3Error(.noSuchAccessKey) }
            caller.requester = Requester(user: entry.user)
            caller.requester.isRoot = entry.isRoot && question.sessionPolicy == nil
            caller.requester.keyPolicy = try await context.access.policy(
                ofKey: id, revision: entry.policyRevision)?.policy
            caller.principal = .user(name: entry.user, accessKeyID: id)
            let expiry = entry.expiresMilliseconds
            if !entry.isEnabled {
                caller.refusal = "denied: the \(entry.isUserDisabled ? "user" : "key") is disabled"
            } else if expiry != 0, context.clocks.wall.milliseconds >= expiry {
                caller.refusal = "denied: the key has expired"
            }
        default: throw S3Error(.invalidRequest, "Give either a user or an access key.")
        }
        if let text = question.sessionPolicy {
            caller.requester.sessionPolicy = try Policy(Array(text.utf8), kind: .session)
        }
        return caller
    }

    private func facts(
        of question: PolicyQuestion, _ action: PolicyAction, by principal: PolicyPrincipal
    ) throws(S3Error) -> PolicyContext {
        var facts = PolicyContext(principal: principal, now: context.clocks.wall)
        facts.region = context.region
        if principal != .anonymous {
            facts.signature = .init(place: .header, isVersion4: true, signedAt: facts.requestTime)
        }
        if question.sessionPolicy != nil { facts.tokenIssueTime = facts.requestTime }
        if action == .putObject { facts.isObjectCreation = true }
        for (name, value) in question.conditions ?? [:] {
            if case (let key, let tag?)? = ConditionKey.parse(name), key != .existingObjectTag {
                let tags = (facts.requestTags?.tags ?? []) + [TagSet.Tag(key: tag, value: value)]
                facts.requestTags = try TagSet(tags, of: .object)
                continue
            }
            guard let key = ConditionKey(name: name), !key.namesCaller else {
                throw S3Error(
                    .invalidRequest,
                    "\(name.prefix(100).printable) is not a condition key that can be set.")
            }
            guard key.accepts(value) else {
                throw S3Error(.invalidRequest, "The value of \(key.rawValue) has the wrong type.")
            }
            facts.overrides[key] = value
        }
        return facts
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
