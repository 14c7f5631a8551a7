import ArgumentParser
import Foundation
import NodeConfiguration
import NodeSettings

/// Every setting as a flag.
///
/// ArgumentParser finds options by reflection and fills them by decoding. Both are derived here
/// from the declarations, in place of a property for each flag.
struct SettingFlags: ParsableArguments, CustomReflectable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    private var config: String?
    /// What was given, by setting key.
    private(set) var given: [String: String] = [:]

    init() {}

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: Key.self)
        func value<Value>(_ key: String, as type: Value.Type) throws -> Value {
            try container.decode(Option<Value>.self, forKey: Key(stringValue: key)).wrappedValue
        }
        config = try value("config", as: String?.self)
        for setting in Setting.all {
            if setting.hasRepeatedFlag {
                let items = try value(setting.key, as: [String].self)
                given[setting.flagKey] = items.isEmpty ? nil : items.joined(separator: ",")
            } else {
                given[setting.flagKey] = try value(setting.key, as: String?.self)
            }
        }
    }

    var customMirror: Mirror {
        let config = Option<String?>(
            help: "A YAML file of settings (node_type: storage …). Default: DST_CONFIG.")
        let options: [Mirror.Child] = Setting.all.map { ($0.key, Self.option(for: $0)) }
        return Mirror(self, children: [("config", config)] + options)
    }

    private static func option(for setting: Setting) -> Any {
        let names = [setting.shortFlag, setting.flag].compactMap { $0 }
        let name = NameSpecification(names.map { .customLong($0) })
        let help = ArgumentHelp(
            (setting.isSecret ? "A file with \(setting.name). " : "") + setting.summary)
        guard setting.hasRepeatedFlag else { return Option<String?>(name: name, help: help) }
        return Option<[String]>(wrappedValue: [], name: name, parsing: .upToNextOption, help: help)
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
