import Core

/// The declaration of a setting. One name serves everywhere: `NODE_TYPE` in the environment,
/// `node_type` in YAML, `--node-type` as a flag.
///
/// It needs no lock: this class and ``TypedSetting`` have only constants.
package class Setting: Hashable, CustomStringConvertible, @unchecked Sendable {
    enum Trait { case secret, file, list, repeatedFlag }

    package static let node = NodeDeclarations()
    package static let keys = KeysDeclarations()
    package static let s3 = S3Declarations()
    package static let data = DataDeclarations()
    package static let backup = BackupDeclarations()
    package static let http = HTTPDeclarations()
    package static let log = LogDeclarations()

    /// In the order of the help and the reference.
    package static let all = ([node, keys, s3, data, backup, http, log] as [Any]).flatMap {
        Mirror(reflecting: $0).children.compactMap { $0.value as? Setting }
    }

    /// Every variable that is a setting or names the file of one.
    package static let variableNames = all.flatMap {
        $0.mayBeInFile ? [$0.name, $0.fileName] : [$0.name]
    }

    package static let referenceAdvice = "see `dstnode start --help` for all settings"

    /// In the environment.
    package let name: String
    /// `nil` if there is no default, or it is derived from the machine and the other settings.
    package let defaultText: String?
    /// A shorter flag, used in the deployment guide, that is accepted besides ``flag``.
    package let shortFlag: String?
    /// The roles that use it; `nil`: any.
    private let roles: [NodeRole]?
    private let traits: [Trait]
    private let purpose: String

    init(
        _ name: String, default defaultText: String? = nil, roles: [NodeRole]? = nil,
        traits: [Trait] = [], shortFlag: String? = nil, _ purpose: String
    ) {
        self.name = name
        self.defaultText = defaultText
        self.roles = roles
        self.traits = traits
        self.shortFlag = shortFlag
        self.purpose = purpose
    }

    /// For `--help` and docs/reference/configuration.md. The roles precede a note on the default.
    package var summary: String {
        guard let roles else { return purpose }
        let names = roles.map { $0 == .storage ? "storage nodes" : $0.rawValue + "s" }
            .joined(separator: " and ")
        let end = purpose.firstRange(of: " Default:")?.lowerBound ?? purpose.endIndex
        let sentence = " \(names.prefix(1).uppercased())\(names.dropFirst())."
        return "\(purpose[..<end])\(sentence)\(purpose[end...])"
    }

    /// In YAML: lower case, with underscores.
    package var key: String { name.lowercased() }

    /// The YAML key that its flag sets. A secret is passed as a file, since `ps` shows flags to
    /// every user.
    package var flagKey: String { isSecret ? fileKey : key }
    /// Without the dashes.
    package var flag: String { flagKey.replacing("_", with: "-") }
    /// Whether its flag takes several arguments, as a shell expands them.
    package var hasRepeatedFlag: Bool { traits.contains(.repeatedFlag) }

    /// A secret's value is never shown, and never passed as a flag.
    package var isSecret: Bool { traits.contains(.secret) }

    /// May also be given as `…_FILE`: the path of a file that holds it.
    package var mayBeInFile: Bool { isSecret || traits.contains(.file) }

    /// Values separated by commas, or a YAML list.
    package var isList: Bool { traits.contains(.list) }

    /// The name under which its file is given in YAML; `_FILE` in the environment.
    package var fileKey: String { key + "_file" }
    package var fileName: String { name + "_FILE" }

    /// The name under which a service manager passes a secret, such as `cluster-secret`.
    package var credentialName: String { key.replacing("_", with: "-") }

    package var description: String { name }
    package static func == (left: Setting, right: Setting) -> Bool { left.name == right.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}
