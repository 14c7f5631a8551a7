/// The arguments of `minio server`: flags with one or two dashes, before or after the directory.
package struct MinIOArguments: Sendable, Equatable {
    private(set) var directories: [String] = []
    /// By long name, without dashes. A switch has an empty value.
    private(set) var flags: [String: String] = [:]
    private(set) var problems: [ConfigurationProblem] = []

    private static let shortNames = ["S": "certs-dir", "C": "config-dir"]
    private static let options = ["address", "console-address", "certs-dir", "config-dir"]
    private static let switches = ["quiet", "json", "compat", "no-compat"]

    /// - Parameter words: What follows `server`.
    init(_ words: [String]) {
        var rest = words[...]
        while let word = rest.popFirst() {
            guard word.hasPrefix("-") else {
                directories.append(word)
                continue
            }
            if word == "--" { continue }
            let parts = word.drop { $0 == "-" }
                .split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = Self.shortNames[String(parts[0])] ?? String(parts[0])
            let attached = parts.dropFirst().first.map(String.init)
            if Self.switches.contains(name) {
                flags[name] = attached == "false" ? nil : ""
            } else if !Self.options.contains(name) {
                // Whether the next word is its value is unknown, so the rest cannot be read.
                refuse(
                    name, "is not supported by `server`",
                    "remove it; `dstnode server --help` lists the supported flags")
                return
            } else if attached == nil, rest.first?.hasPrefix("-") != false {
                refuse(name, "has no value", "give one, or remove the flag")
            } else if let value = (attached ?? rest.popFirst())?.trimmed, !value.isEmpty {
                flags[name] =
                    SettingText.isQuoted(value) ? String(value.dropFirst().dropLast()) : value
            }
        }
    }

    private mutating func refuse(_ flag: String, _ text: String, _ advice: String) {
        problems.append(
            ConfigurationProblem(place: "flag --\(flag)", name: "", text: text, advice: advice))
    }

    /// The words of a `server` command without that word, which MinIO's global flags may precede.
    ///
    /// - Parameter arguments: Of a process, without the name of the binary.
    /// - Returns: `nil` for any other command.
    package static func words(in arguments: [String]) -> [String]? {
        guard let index = arguments.firstIndex(of: "server"),
            index == 0 || arguments[0].hasPrefix("-")
        else { return nil }
        return Array(arguments[..<index] + arguments[(index + 1)...])
    }
}
