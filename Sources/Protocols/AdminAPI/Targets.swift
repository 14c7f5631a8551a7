package struct TargetRoutes: Sendable {
    package let list = AdminRoute<NoBody, TargetList>("GET /targets", .administer, "List targets")
    package let show = AdminRoute<NoBody, TargetReport>(
        "GET /targets/{name}", .administer, "Show a target, without its secrets")
    package let add = AdminRoute<TargetChange, TargetReport>(
        "PUT /targets/{name}", .administer, "Add a target")
    package let update = AdminRoute<TargetChange, TargetReport>(
        "POST /targets/{name}/update", .administer, "Change a target")
    package let test = AdminRoute<NoBody, TargetResult>(
        "POST /targets/{name}/test", .controlDelivery, "Connect to a target")
    package let pause = AdminRoute<NoBody, TargetResult>(
        "POST /targets/{name}/pause", .controlDelivery, "Pause deliveries to a target")
    package let resume = AdminRoute<NoBody, TargetResult>(
        "POST /targets/{name}/resume", .controlDelivery, "Resume deliveries to a target")
    package let remove = AdminRoute<NoBody, TargetResult>(
        "DELETE /targets/{name}", .administer, "Remove a target", query: [.flag("force")])
}

package enum TargetType: String, Codable, CaseIterable, Sendable {
    case webhook, nats, redis, kafka, s3

    /// How a bucket's configuration names a target of this type.
    package func arn(of name: String) -> String {
        self == .s3
            ? "arn:dstorage:replication::\(name):BUCKET" : "arn:dstorage:sqs::\(name):\(rawValue)"
    }
}

/// Adds or updates a target. An update keeps what is absent. It must not be logged.
package struct TargetChange: Codable, Sendable, Equatable {
    package var type: TargetType?
    package var url: String?
    package var options: [String: String]?
    package var secrets: [String: String]?
    /// Names of options and secrets to remove.
    package var unset: [String]?
    /// PEM; empty: the system's.
    package var caCertificates: String?
    /// Whose buckets may use it, besides the built-in account's; `*`: all.
    package var accounts: [String]?
    /// 0: no limit.
    package var bytesPerSecond: UInt64?
    package var queueLimitBytes: UInt64?
    /// The stored secrets may be used with a changed URL or CA.
    package var keepSecrets: Bool?
    /// `false`: store it without connecting to it.
    package var check: Bool?

    package init() {}
}

/// A target's definition, without the values of its secrets.
package struct TargetReport: Codable, Sendable, Equatable {
    package var name: String
    package var type: TargetType
    package var arn: String
    package var url: String
    package var options: [String: String] = [:]
    /// `nil` if the gateway cannot decrypt them.
    package var secretNames: [String]?
    package var hasPrivateCA = false
    package var accounts: [String] = []
    package var bytesPerSecond: UInt64 = 0
    package var queueLimitBytes: UInt64 = 0
    package var createdMilliseconds: Int64 = 0
    /// Only in the response to the request that generated it.
    package var signingSecret: String?
    /// Absent in the response to a change.
    package var status: TargetStatus?

    package init(name: String, type: TargetType, url: String) {
        self.name = name
        self.type = type
        self.url = url
        arn = type.arn(of: name)
    }
}

package struct TargetList: Codable, Sendable, Equatable {
    package var targets: [TargetReport]

    package init(targets: [TargetReport]) { self.targets = targets }
}

/// The response to a test, pause, resume or removal.
package struct TargetResult: Codable, Sendable, Equatable {
    package var name: String
    /// Why a test failed.
    package var failure: String?

    package init(name: String, failure: String? = nil) {
        self.name = name
        self.failure = failure
    }
}
