import ClusterClient
import Access
import AdminAPI
import ClusterView
import Core
import Foundation
import IAM
import Logging
import Messages
import Provisioning
import S3

/// Users, the creation of their keys, and the policies of keys.
struct AdminUsers: AdminHandlers {
    let context: AdminContext
    let keys: AccessKeys

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.users.list) {
            var list = list()
            if try $0.query()["usage"] == "true" { list.users = await addingUsage(to: list.users) }
            return list
        }
        router.on(adminAPI.users.create) { try await create($0.body()) }
        router.on(adminAPI.users.enable) { try await setEnabled($0.name, true) }
        router.on(adminAPI.users.disable) { try await setEnabled($0.name, false) }
        router.on(adminAPI.users.delete) { call in
            try await change(
                call.name, .deleteUser(.with { $0.name = call.name }), logging: "user deleted")
        }
        router.on(adminAPI.users.createKey) {
            try Self.check($0.name)
            return try await createKey($0.name, $0.body())
        }
        router.on(adminAPI.users.keyPolicy) { try await policy(ofKey: $0.name) }
        registerLimits(in: &router)
    }

    private func setEnabled(_ name: String, _ isEnabled: Bool) async throws {
        try await change(
            name, .setUserEnabled(.with { ($0.name, $0.isEnabled) = (name, isEnabled) }),
            logging: isEnabled ? "user enabled" : "user disabled")
    }

    func list() -> UserList {
        let state = context.follower.state
        var users = state.users.mapValues(Self.report)
        users[UserName.builtIn] = UserReport(
            name: UserName.builtIn, email: nil, isEnabled: true, createdMilliseconds: nil)
        users[UserName.builtIn]?.accountId = AccountID.of(UserName.builtIn)
        for key in state.accessKeys.values {
            users[UserName.user(ofOwner: key.user)]?.keyCount += 1
        }
        for bucket in state.bucketsByName.values {
            users[UserName.user(ofOwner: bucket.owner)]?.bucketCount += 1
        }
        for name in Array(users.keys) {
            users[name]?.limits = AccountLimits(state.accountLimits[name] ?? .init())
        }
        return UserList(users: users.values.sorted { $0.name < $1.name })
    }

    private static func report(_ user: ProtoUser) -> UserReport {
        var report = UserReport(
            name: user.name, email: user.email.isEmpty ? nil : user.email,
            isEnabled: user.isEnabled, createdMilliseconds: user.createdMs)
        report.accountId = AccountID.of(user.name)
        return report
    }

    private func create(_ request: NewUser) async throws -> UserReport {
        try Self.check(request.name)
        guard !UserName.isReserved(request.name) else {
            throw S3Error(.invalidRequest, "The name \(request.name) is reserved.")
        }
        var command = ProtoCreateUser()
        command.name = request.name
        command.reusesName = request.reuseName ?? false
        if let email = request.email {
            guard let normalized = EmailAddress.normalized(email) else {
                throw S3Error(
                    .invalidRequest,
                    "An e-mail address must be local@domain, in at most \(EmailAddress.bytesMax) "
                        + "ASCII characters without spaces, commas, quotes or angle brackets.",
                    reason: .invalidEmail)
            }
            command.email = normalized
        }
        try await change(request.name, .createUser(command), logging: "user created")
        guard let user = context.follower.state.users[request.name] else {
            throw S3Error(.noSuchUser, "The user was created, and has been deleted since.")
        }
        return Self.report(user)
    }

    private func change(
        _ name: String, _ command: ProtoSystemCommand.OneOf_Kind, logging message: Logger.Message
    ) async throws {
        try Self.check(name)
        guard name != UserName.builtIn else {
            throw S3Error(.invalidRequest, "The built-in user cannot be changed.")
        }
        let result = try await context.system.result(of: command)
        if result.failure == .preconditionFailed, case .createUser(let user) = command {
            throw S3Error(
                .invalidRequest, "Nothing was changed: \(result.detail).",
                reason: conflict(of: user))
        }
        try AdminCatalogue.check(result.failure, result.detail)
        context.logger.notice(message, metadata: ["user": "\(name)"])
        try await context.waitUntilInEffect(result.revision)
    }

    /// The catalogue has one failure code for the three, and checks them in this order.
    private func conflict(of new: ProtoCreateUser) -> ErrorReason {
        let users = context.follower.state.users.values
        let name = new.name.lowercased()
        if users.contains(where: { $0.name.lowercased() == name }) { return .userExists }
        let isTaken = !new.email.isEmpty && users.contains { $0.email == new.email }
        return isTaken ? .emailInUse : .nameOfDeletedUser
    }

    static func check(_ name: String) throws(S3Error) {
        guard UserName.isValid(name) else {
            throw S3Error(.invalidRequest, "The name of a user has \(UserName.rule).")
        }
    }

    private func createKey(_ user: String, _ request: NewAccessKey) async throws -> CreatedAccessKey
    {
        if let policy = request.policy {
            try await context.access.admit(try Policy(Array(policy.utf8), kind: .key), keys: keys)
        }
        var (key, created) = try keys.issue(request, now: context.clocks.wall)
        if let name = request.iamUser { key.iamUser = try await iamUser(name, of: user).id }
        let command = ProtoCreateAccessKey.with {
            $0.key = key
            $0.key.user = user == UserName.builtIn ? "" : user
            $0.policy = Data((request.policy ?? "").utf8)
        }
        let revision = try await context.system.propose(.createAccessKey(command))
        context.logger.notice(
            "access key created", metadata: ["access.key": "\(key.id)", "user": "\(user)"])
        try await context.access.waitForGateways(toApply: revision)
        return created
    }

    private func iamUser(_ name: String, of account: String) async throws -> IAMEntity {
        let entities = try await context.access.directory()[account: account]
        guard let user = entities.entity(.user, named: name) else {
            throw S3Error(
                .noSuchUser,
                "The account \(account) has no IAM user '\(name.prefix(64).printable)'. Create it "
                    + "with `dstnode iam user create`.")
        }
        return user
    }

    private func policy(ofKey id: String) async throws -> AccessKeyPolicy {
        guard let key = context.follower.state.accessKeys[id] else {
            throw S3Error(.noSuchAccessKey)
        }
        let policy = try await context.access.policy(ofKey: id, revision: key.policyRevision)
        return AccessKeyPolicy(policy: policy.map { String(decoding: $0.text, as: UTF8.self) })
    }
}
