import Cloud
import Core

/// The lifecycle hooks of an Auto Scaling group.
package struct LifecycleHookSettings: Sendable, Equatable {
    /// `nil`: the group has none.
    package var launchHook: String?
    package var terminationTimeout: Duration

    /// What Auto Scaling allows for a heartbeat timeout.
    private static let timeouts = Duration.seconds(30)...Duration.seconds(7200)

    init(_ reader: inout SettingReader) {
        launchHook = reader.label(.launchHook)
        terminationTimeout =
            reader.duration(.terminationHookTimeout, in: Self.timeouts) ?? Self.timeouts.lowerBound
    }
}

/// Join tokens in a cloud's secret store.
package struct TokenStoreSettings: Sendable, Equatable {
    /// Storage nodes and gateways: where this node's token is.
    package var source: SecretReference?
    /// Coordinators: where the leader keeps the token of each role.
    package var targets: [NodeRole: SecretReference] = [:]
    package var lifetime: Duration

    private static let lifetimes = Duration.seconds(10)...Duration.seconds(365 * 86400)

    init(_ reader: inout SettingReader, _ role: NodeRole?) {
        source = Self.reference(.joinTokenSource, &reader)
        targets[.storage] = Self.reference(.storageTokenTarget, &reader)
        targets[.gateway] = Self.reference(.gatewayTokenTarget, &reader)
        lifetime =
            reader.duration(.joinTokenLifetime, in: Self.lifetimes) ?? Self.lifetimes.upperBound
        if source != nil, role == .coordinator {
            reader.refuse(
                .joinTokenSource, "a coordinator cannot join with a token",
                "remove it and set CLUSTER_SECRET or CLUSTER_SECRET_FILE")
        }
        if let target = targets[.storage], target == targets[.gateway] {
            reader.refuse(
                .gatewayTokenTarget, "names the same secret as STORAGE_TOKEN_TARGET",
                "use one secret for each role")
        }
        if lifetime < .seconds(86400) {
            reader.warn(
                .joinTokenLifetime,
                "frequent renewals exhaust the cluster's 1,000 tokens and the secret's versions",
                "use 1d or more unless this is a test")
        }
    }

    private static func reference(
        _ setting: Setting, _ reader: inout SettingReader
    ) -> SecretReference? {
        guard let text = reader.text(setting) else { return nil }
        // Do not repeat the text: it may be a token that was put in the wrong setting.
        guard let reference = try? SecretReference(text) else {
            reader.refuse(
                setting, "is not a secret reference",
                "use aws:arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME, "
                    + "gcp:projects/PROJECT/secrets/NAME/versions/latest or "
                    + "azure:https://VAULT.vault.azure.net/secrets/NAME")
            return nil
        }
        if reference.isPinned {
            reader.refuse(
                setting, "names a fixed version, but tokens are renewed",
                "use versions/latest on Google Cloud, and no version on Azure")
        }
        return reference
    }
}
