import AdminAPI
import ClusterClient
import Core
import Logging
import Messages
import ObjectStore
import Provisioning
import S3

/// The limits of accounts, and what they store.
extension AdminUsers {
    func registerLimits(in router: inout AdminRouter) {
        router.on(adminAPI.limits.show) { try await limits(of: $0.name) }
        router.on(adminAPI.limits.set) {
            try Self.check($0.name)
            try await setLimits(of: $0.name, $0.body())
            return try await limits(of: $0.name)
        }
    }

    private func limits(of name: String) async throws -> UserReport {
        try Self.check(name)
        guard let user = list().users.first(where: { $0.name == name }) else {
            throw S3Error(.noSuchUser)
        }
        return await addingUsage(to: [user])[0]
    }

    private func setLimits(of name: String, _ request: AccountLimits) async throws {
        let limits = request.stored
        if let problem = limits.problem {
            throw S3Error(.invalidRequest, "Nothing was changed: \(problem).")
        }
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
