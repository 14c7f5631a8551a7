import AdminAPI
import ClusterClient
import Core
import HTTPServer
import Logging
import Messages
import ObjectStore
import Provisioning
import S3

/// The limits of accounts, and what they store.
extension AdminUsers {
    func replyWithLimits(of name: String) async throws -> Reply {
        try Self.check(name)
        guard let user = list().users.first(where: { $0.name == name }) else {
            throw S3Error(.noSuchUser)
        }
        return try AdminApplication.json(await addingUsage(to: [user])[0])
    }

    func setLimits(of name: String, _ body: [UInt8]) async throws {
        try Self.check(name)
        let limits = try AdminBody.decode(
            AccountLimits.self, from: body,
            fields: ["bytes", "requestsPerSecond", "bytesPerSecond"]
        ).stored
        if let problem = limits.problem {
            throw S3Error(.invalidRequest, "Nothing was changed: \(problem).")
        }
        try await context.require(FeatureVersion.interoperability, for: "A limit for an account")
        let revision = try await context.system.propose(
            .setAccountLimits(.with { ($0.account, $0.limits) = (name, limits) }))
        func text(_ limit: UInt64?) -> Logger.MetadataValue { limit.map { "\($0)" } ?? "none" }
        context.logger.notice(
            "account limits changed",
            metadata: [
                "user": "\(name)", "bytes": text(limits.quota),
                "requests": text(limits.requestRate), "bandwidth": text(limits.bandwidth),
            ])
        try await context.waitUntilInEffect(revision)
    }

    /// Leaves the usage out while a range is unavailable: accounts can be managed without it.
    func addingUsage(to users: [UserReport]) async -> [UserReport] {
        let (state, names) = (context.follower.state, Set(users.map(\.name)))
        guard state.featureVersion >= FeatureVersion.recovery else { return users }
        let buckets = state.bucketsByName.values.map { BucketInfo($0) }
            .filter { names.contains($0.user) }
        var bytes: [String: UInt64] = [:]
        do {
            for (bucket, usage) in zip(buckets, try await context.objects.usage(of: buckets)) {
                bytes[bucket.user, default: 0] += UInt64(usage.storedBytes)
            }
        } catch {
            context.logger.warning(
                "cannot read the usage of accounts", metadata: ["error": "\(error)"])
            return users
        }
        return users.map {
            var user = $0
            user.storedBytes = bytes[user.name] ?? 0
            return user
        }
    }
}
