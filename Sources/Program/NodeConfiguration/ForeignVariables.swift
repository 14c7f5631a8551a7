import Core
import NodeSettings

/// Finds environment variables that look like dstorage settings but are not. Settings have no
/// prefix, and `DST_…` is reserved for the binary and its scripts. A misspelt discovery setting
/// counts too: the node would find no peers, and could not report why.
enum ForeignVariables {
    static let prefix = "DST_"

    /// The variables other than a ``Setting`` that the binary, its scripts or its tests read.
    static let known: Set<String> = ofAllBuilds.union(ofThisBuild)

    private static let ofAllBuilds: Set<String> = [
        "DST_CONFIG", "DST_HOME", "DST_GATEWAY_PORTS", "DST_NODE_PORTS", "DST_CAPACITY",
        "DST_READY_SECONDS", "DST_STOP_SECONDS", "DST_TESTS", "DST_BENCH", "DST_CORE_SEEDS",
        "DST_CLUSTER_SEEDS", "DST_CLUSTER_SECONDS", "DST_MUTATION_SECONDS", "DST_COMMIT",
        "DST_AWS_EC2_ENDPOINT", "DST_AWS_IMDS_ENDPOINT", "DST_AWS_AUTOSCALING_ENDPOINT",
        "DST_AWS_SECRETS_ENDPOINT", "DST_GCP_COMPUTE_ENDPOINT", "DST_GCP_SECRETS_ENDPOINT",
        "DST_AZURE_IMDS_ENDPOINT", "DST_AZURE_ARM_ENDPOINT", "DST_AZURE_VAULT_ENDPOINT",
        "DST_AWS_S3_ENDPOINT", "DST_GCP_STORAGE_ENDPOINT", "DST_AZURE_BLOB_ENDPOINT",
        "DST_AWS_STS_ENDPOINT",
        "DST_TEST_COMPOSE", "DST_TEST_DIR", "DST_TEST_IMAGE", "DST_TEST_LOGS", "DST_TEST_LOG_LEVEL",
        "DST_CONSOLE_ASSETS", ErasureProfile.testVariable, FeatureVersion.testVariable,
    ]

    #if DST_MUTATIONS
        /// Selects the mutation (a deliberate bug for tests) that a node runs with.
        private static let ofThisBuild: Set<String> = ["DST_BUG"]
    #else
        private static let ofThisBuild: Set<String> = []
    #endif

    /// One problem for each unknown variable, with what was probably meant.
    static func problems(in environment: [String: String]) -> [ConfigurationProblem] {
        let foreign = environment.filter {
            $0.key.hasPrefix(prefix) && !known.contains($0.key)
        }
        return foreign.keys.sorted().map {
            ConfigurationProblem(
                place: "environment \($0)", name: "", text: "there is no such setting",
                advice: advice(for: $0))
        } + discoveryProblems(in: environment)
    }

    /// A node with this test variable misreads the erasure-coded chunks of other nodes. Callers
    /// refuse it, or warn of it where `DST_TESTS` confirms that the node belongs to a test.
    static func changedStripeLayout(in environment: [String: String]) -> ConfigurationProblem? {
        guard environment[ErasureProfile.testVariable] != nil else { return nil }
        return ConfigurationProblem(
            place: "environment \(ErasureProfile.testVariable)", name: "",
            text: "this test variable changes how erasure-coded data is stored and read",
            advice: "remove it, unless the data is a test's and DST_TESTS is set")
    }

    /// A name that resembles no setting is ignored, because a platform names variables after its
    /// services.
    private static func discoveryProblems(
        in environment: [String: String]
    ) -> [ConfigurationProblem] {
        let settings = Setting.all.map(\.name).filter { $0.hasPrefix(discoveryPrefix) }
        let foreign = environment.filter {
            $0.key.hasPrefix(discoveryPrefix) && !settings.contains($0.key)
        }
        func bare(_ name: String) -> String { String(name.dropFirst(discoveryPrefix.count)) }
        return foreign.keys.sorted().compactMap { name in
            guard let meant = Suggestion.nearest(to: bare(name), among: settings.map(bare)) else {
                return nil
            }
            return ConfigurationProblem(
                place: "environment \(name)", name: "",
                text: "there is no such setting; known: \(settings.joined(separator: ", "))",
                advice: "did you mean \(discoveryPrefix)\(meant)?")
        }
    }

    private static let discoveryPrefix = "DISCOVERY_"

    private static func advice(for name: String) -> String {
        let bare = String(name.dropFirst(prefix.count))
        if let meant = Suggestion.nearest(to: bare, among: Setting.variableNames) {
            return "did you mean \(meant)? Settings have no prefix"
        }
        if let meant = Suggestion.nearest(to: name, among: known.sorted()) {
            return "did you mean \(meant)?"
        }
        return "remove it; \(Setting.referenceAdvice)"
    }
}
