import ArgumentParser
import Foundation
import NodeConfiguration

/// Every setting as a flag.
struct SettingFlags: ParsableArguments {
    @Option(help: "A YAML file of settings (node_type: storage …). Default: DST_CONFIG.")
    private var config: String?
    @OptionGroup(title: TopicFlags<0>.title) private var machine: TopicFlags<0>
    @OptionGroup(title: TopicFlags<1>.title) private var disks: TopicFlags<1>
    @OptionGroup(title: TopicFlags<2>.title) private var s3: TopicFlags<2>
    @OptionGroup(title: TopicFlags<3>.title) private var http: TopicFlags<3>
    @OptionGroup(title: TopicFlags<4>.title) private var backup: TopicFlags<4>
    @OptionGroup(title: TopicFlags<5>.title) private var cluster: TopicFlags<5>
    @OptionGroup(title: TopicFlags<6>.title) private var cloud: TopicFlags<6>
    @OptionGroup(title: TopicFlags<7>.title) private var encryption: TopicFlags<7>
    @OptionGroup(title: TopicFlags<8>.title) private var maintenance: TopicFlags<8>
    @OptionGroup(title: TopicFlags<9>.title) private var log: TopicFlags<9>

    /// What was given, by setting key.
    var given: [String: String] {
        let topics: [[String: String]] = [
            machine.given, disks.given, s3.given, http.given, backup.given, cluster.given,
            cloud.given, encryption.given, maintenance.given, log.given,
        ]
        return Dictionary(uniqueKeysWithValues: topics.joined().map { ($0.key, $0.value) })
    }

    /// Reads flags, environment and YAML. On a problem, prints it on standard error and exits with
    /// `EX_CONFIG`.
    func load() throws -> LoadedConfiguration {
        try exitingOnProblems { try NodeConfiguration.load($0) }
    }

    /// Loads only the discovery settings.
    func loadDiscovery() throws -> NodeConfiguration.DiscoveryPlan {
        try exitingOnProblems { try NodeConfiguration.loadDiscovery($0) }
    }

    private func exitingOnProblems<Loaded>(
        _ load: (ConfigurationSources) throws -> Loaded
    ) throws -> Loaded {
        do {
            return try load(
                ConfigurationSources(
                    flags: given, environment: ProcessInfo.processInfo.environment,
                    yamlPath: config,
                    machine: .current()))
        } catch let error as ConfigurationProblems {
            for warning in error.warnings { Terminal.printError("warning: \(warning)") }
            let count = error.problems.count
            // The problems come last, because operators read a log from its end.
            Terminal.printError(
                "\(count) problem\(count == 1 ? "" : "s"); nothing was started\n\(error)")
            throw ExitCode(EX_CONFIG)
        }
    }
}
