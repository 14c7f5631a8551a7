import Foundation
import NodeSettings

/// Looks settings up in the layered sources, remembers where each was found, and collects what is
/// wrong instead of stopping at the first.
struct SettingReader {
    /// Normalized, with the settings that MinIO's variables stand for.
    private let environment: [String: String]
    private let document: YAMLDocument?
    /// The directory of the service manager's credentials.
    private let credentials: String?
    private let sources: ConfigurationSources
    /// Of the variables that stand for MinIO's, by name.
    private let translated: [String: Origin]
    /// The YAML file could not be parsed, so it is unknown which settings are missing.
    let isFileUnreadable: Bool
    let minio: MinIOService
    var machine: ConfigurationSources.Machine { sources.machine }
    private(set) var problems: [ConfigurationProblem]
    private(set) var warnings: [ConfigurationProblem]
    private(set) var values: [Setting: EffectiveValue] = [:]
    /// The files from which values were read.
    private(set) var files: [Setting: String] = [:]
    /// The typed settings that have been read. One that was refused keeps its default.
    private(set) var settings = NodeSettings()
    /// The secrets whose value is the name of a variable.
    private(set) var placeholders: Set<Setting> = []
    private var visited: Set<Setting> = []

    init(_ sources: ConfigurationSources, locatesData: Bool = false) {
        let environment = SettingText.normalized(sources.environment)
        var problems = ForeignVariables.problems(in: environment)
        let refused = Set(problems.map(\.place))
        warnings = MisspelledVariables.warnings(in: environment).filter {
            !refused.contains($0.place)
        }
        if let layout = ForeignVariables.changedStripeLayout(in: environment) {
            if environment["DST_TESTS"] == nil {
                problems.append(layout)
            } else {
                warnings.append(layout)
            }
        }
        let yamlPath = sources.yamlPath?.trimmed ?? environment["DST_CONFIG"]
        document = yamlPath.flatMap { YAMLDocument.read(path: $0, problems: &problems) }
        isFileUnreadable = yamlPath != nil && document == nil
        self.sources = sources
        let minio = MinIOSettings(
            sources, environment: environment, yaml: document?.texts ?? [:],
            locatesData: locatesData)
        translated = minio.origins
        self.minio = minio.service
        problems += minio.problems
        warnings += minio.warnings
        credentials = environment["CREDENTIALS_DIRECTORY"]
        self.environment = minio.environment
        self.problems = problems
    }

    // MARK: Typed settings

    /// Reads a setting into ``settings``; `nil` if it is refused or has no text.
    mutating func validValue<Value>(_ setting: TypedSetting<Value>) -> Value? {
        visited.insert(setting)
        guard let value = parse(setting, as: setting.format) else { return nil }
        settings[setting] = value
        if setting == Setting.data.garbageGrace, values[setting]?.origin ?? .standard != .standard {
            settings.isGraceGiven = true
        }
        return value
    }

    /// The same, with the default in place of `nil`. A problem is noted only once.
    mutating func value<Value>(_ setting: TypedSetting<Value>) -> Value {
        if !visited.contains(setting) { _ = validValue(setting) }
        return settings[setting]
    }

    /// Reads those that are typed. Problems are reported in the order of reading.
    mutating func read(_ list: [Setting]) {
        func readOne(_ setting: some FormattedSetting) { _ = value(setting.typed) }
        for case let setting as any FormattedSetting in list { readOne(setting) }
    }

    /// These keep their defaults, and are neither validated nor shown.
    mutating func ignore(_ list: [Setting]) { visited.formUnion(list) }

    // MARK: Reading

    /// The text of a setting; `nil` if no source sets it. Its origin is recorded.
    mutating func text(_ setting: Setting) -> String? {
        if setting.mayBeInFile { return textOrFile(setting) }
        guard let (text, origin) = lookUp(setting.key, of: setting) else { return nil }
        values[setting] = EffectiveValue(setting: setting, text: text, origin: origin)
        return text
    }

    /// The text of a setting that ``text(_:)`` has found, before it was trimmed.
    func untrimmed(_ setting: Setting) -> String? {
        switch values[setting]?.origin {
        case .flag: sources.flags[setting.key]
        case .environment: sources.environment[setting.name]
        case .yaml: document?.texts[setting.key]
        case .credential, .minio, .standard, .derived, nil: nil
        }
    }

    /// Whether the setting is given only as a file, which is missing or has no bytes.
    func isFileBlank(_ setting: Setting) -> Bool {
        guard lookUp(setting.key, of: setting) == nil,
            let path = lookUp(setting.fileKey, of: setting)?.text
        else { return false }
        var status = stat()
        guard stat(path, &status) == 0 else { return errno == ENOENT }
        return status.st_mode & S_IFMT == S_IFREG && status.st_size == 0
    }

    private mutating func textOrFile(_ setting: Setting) -> String? {
        let direct = lookUp(setting.key, of: setting)
        let file = lookUp(setting.fileKey, of: setting)
        if let direct, let file, direct.origin.rank == file.origin.rank {
            note(setting, "", direct.origin)
            refuse(setting, "conflicts with \(file.origin)", "keep one of them")
            return nil
        }
        if let file, file.origin.rank < direct?.origin.rank ?? .max {
            return text(of: setting, inFile: file.text, origin: file.origin)
        }
        guard let direct else { return credential(setting) }
        note(setting, direct.text, direct.origin)
        return direct.text
    }

    private mutating func note(_ setting: Setting, _ text: String, _ origin: Origin) {
        if setting.isSecret, Placeholder.isUnexpanded(text) { placeholders.insert(setting) }
        values[setting] = EffectiveValue(
            setting: setting, text: setting.isSecret ? nil : text, origin: origin)
    }

    mutating func text(
        of setting: Setting, inFile path: String, origin: Origin
    ) -> String? {
        note(setting, "", origin)
        files[setting] = path
        do {
            let text = try TextFile.secret(path)
            note(setting, text, origin)
            if !text.isEmpty { return text }
            refuse(setting, "\(path) is empty", "put the value into the file")
        } catch {
            refuse(setting, "\(path) \(error.text)", error.advice)
        }
        return nil
    }

    /// Reads the service manager's credential that has the setting's name (systemd's
    /// `LoadCredential=`). An empty file counts as not set, because a unit names the secrets of all
    /// roles.
    private mutating func credential(_ setting: Setting) -> String? {
        guard let credentials else { return nil }
        let path = credentials + "/" + setting.credentialName
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        let origin = Origin.credential(path)
        do {
            let text = try TextFile.secret(path)
            guard !text.isEmpty else { return nil }
            files[setting] = path
            note(setting, text, origin)
            return text
        } catch {
            note(setting, "", origin)
            refuse(
                setting, error.text,
                "check the unit's LoadCredential=\(setting.credentialName)")
            return nil
        }
    }

    private func lookUp(_ key: String, of setting: Setting) -> (text: String, origin: Origin)? {
        // An empty value is not set, so that the next source or the default applies.
        if let text = sources.flags[key]?.trimmed, !text.isEmpty {
            return (text, .flag(setting.shortFlag ?? setting.flag))
        }
        let name = key.uppercased()
        if let text = environment[name] { return (text, translated[name] ?? .environment(name)) }
        if let document, let text = document.texts[key]?.trimmed, !text.isEmpty {
            return (text, .yaml(path: document.path, line: document.lines[key] ?? 0))
        }
        return key == setting.key ? setting.defaultText.map { ($0, .standard) } : nil
    }

    // MARK: Recording problems

    /// Records a problem with a setting's value.
    mutating func refuse(_ setting: Setting, _ text: String, _ advice: String) {
        problems.append(problem(setting, text, advice))
    }

    mutating func warn(_ setting: Setting, _ text: String, _ advice: String) {
        warnings.append(problem(setting, text, advice))
    }

    /// Records that a required setting is missing.
    mutating func reportMissing(_ setting: Setting, _ text: String, _ advice: String) {
        // A value that was given and refused is not missing too.
        let isRefusedInFile = [setting.key, setting.fileKey].contains {
            document?.lines[$0] != nil && document?.texts[$0] == nil
        }
        guard values[setting] == nil, !isRefusedInFile, !isFileUnreadable else { return }
        var advice = advice
        if setting.isSecret, credentials != nil {
            let name = setting.credentialName
            advice +=
                "; the unit reads it with LoadCredential=\(name), as packaged /etc/dstnode/\(name)"
        }
        problems.append(
            ConfigurationProblem(place: "", name: setting.name, text: text, advice: advice))
    }

    /// Records a derived value, so that the report shows it.
    mutating func derive(_ setting: Setting, _ text: String, from origin: Origin) {
        values[setting] = EffectiveValue(setting: setting, text: text, origin: origin)
    }

    private func problem(_ setting: Setting, _ text: String, _ advice: String)
        -> ConfigurationProblem
    {
        switch values[setting]?.origin {
        case .yaml(let path, let line):
            ConfigurationProblem(
                place: "\(path):\(line)", name: setting.key, text: text, advice: advice)
        case .flag(let name):
            ConfigurationProblem(place: "flag --\(name)", name: "", text: text, advice: advice)
        case .environment(let name):
            ConfigurationProblem(place: "environment \(name)", name: "", text: text, advice: advice)
        case .credential(let place), .minio(let place):
            ConfigurationProblem(place: place, name: setting.name, text: text, advice: advice)
        case .standard, .derived, nil:
            ConfigurationProblem(place: "", name: setting.name, text: text, advice: advice)
        }
    }
}
