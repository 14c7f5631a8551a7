import Cloud
import Core
import NodeSettings

/// Join tokens in a cloud's secret store.
package struct TokenStoreSettings: Sendable, Equatable {
    /// Storage nodes and gateways: where this node's token is.
    package var source: SecretReference?
    /// Coordinators: where the leader keeps the token of each role.
    package var targets: [NodeRole: SecretReference] = [:]

    init(_ reader: inout SettingReader, _ role: NodeRole?) {
        source = Self.reference(.node.joinTokenSource, &reader)
        targets[.storage] = Self.reference(.node.storageTokenTarget, &reader)
        targets[.gateway] = Self.reference(.node.gatewayTokenTarget, &reader)
        let lifetime = reader.value(.node.joinTokenLifetime)
        if source != nil, role == .coordinator {
            reader.refuse(
                .node.joinTokenSource, "a coordinator cannot join with a token",
                "remove it and set CLUSTER_SECRET or CLUSTER_SECRET_FILE")
        }
        if let target = targets[.storage], target == targets[.gateway] {
            reader.refuse(
                .node.gatewayTokenTarget, "names the same secret as STORAGE_TOKEN_TARGET",
                "use one secret for each role")
        }
        if lifetime < .seconds(86400) {
            reader.warn(
                .node.joinTokenLifetime,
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
