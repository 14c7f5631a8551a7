import ArgumentParser
import NodeSettings

/// The flags of one ``SettingTopic``, under its heading in the help. ArgumentParser needs a type
/// for each heading, so the topic's index is a generic parameter.
///
/// ArgumentParser finds options by reflection and fills them by decoding. Both are derived here
/// from the declarations, in place of a property for each flag.
struct TopicFlags<let index: Int>: ParsableArguments, CustomReflectable {
    private struct Key: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    private static var topic: SettingTopic { SettingTopic.allCases[index] }
    static var title: String { topic.rawValue }

    /// What was given, by setting key.
    private(set) var given: [String: String] = [:]

    init() {}

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: Key.self)
        func value<Value>(_ key: String, as type: Value.Type) throws -> Value {
            try container.decode(Option<Value>.self, forKey: Key(stringValue: key)).wrappedValue
        }
        for setting in Self.topic.settings {
            if setting.hasRepeatedFlag {
                let items: [String] = try value(setting.key, as: [String].self)
                given[setting.flagKey] = items.isEmpty ? nil : items.joined(separator: ",")
            } else {
                given[setting.flagKey] = try value(setting.key, as: String?.self)
            }
        }
    }

    var customMirror: Mirror {
        let options: [Mirror.Child] = Self.topic.settings.map { ($0.key, Self.option(for: $0)) }
        return Mirror(self, children: options)
    }

    private static func option(for setting: Setting) -> Any {
        let names: [String] = [setting.shortFlag, setting.flag].compactMap { $0 }
        let name: NameSpecification = NameSpecification(names.map { .customLong($0) })
        let help: ArgumentHelp = ArgumentHelp(
            (setting.isSecret ? "A file with \(setting.name). " : "") + setting.summary,
            valueName: setting.isSecret ? "file" : "value")
        guard setting.hasRepeatedFlag else { return Option<String?>(name: name, help: help) }
        return Option<[String]>(wrappedValue: [], name: name, parsing: .upToNextOption, help: help)
    }
}
