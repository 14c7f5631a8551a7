import AdminAPI
import AdminServer
import ArgumentParser
import Core
import EventSinks
import NodeConfiguration
import Replication

extension TargetType: ExpressibleByArgument {}

/// What `target add` and `target update` share. No flag takes a secret's value, because any user
/// can list arguments.
struct TargetFlags: ParsableArguments {
    static var typesHelp: String {
        TargetType.allCases.map { type in
            let sink = EventSinkSchema.of(type.stored)
            let options = sink?.options.map(\.name) ?? S3TargetSettings.options.map(\.name)
            let secrets = sink?.secrets.map(\.name) ?? S3TargetSettings.secrets
            return "\(type.rawValue): `\(sink?.url ?? S3TargetSettings.urlForm)`. Options: "
                + "\(options.joined(separator: ", ")). Secrets: \(secrets.joined(separator: ", "))."
        }.joined(separator: "\n\n")
    }

    @Option(help: ArgumentHelp("An option of the type. Repeatable.", valueName: "name=value"))
    var option: [String] = []
    @Option(help: ArgumentHelp("A secret from a file. Repeatable.", valueName: "name=path"))
    var secretFile: [String] = []
    @Option(
        help: ArgumentHelp("A secret from the environment. Repeatable.", valueName: "name=variable")
    )
    var secretEnv: [String] = []
    @Option(help: ArgumentHelp("PEM file of the target's private CA.", valueName: "file"))
    var targetCaFile: String?
    @Option(help: "An account that may use it besides the built-in one, or * for all. Repeatable.")
    var account: [String] = []
    @Option(help: ArgumentHelp("For s3: bytes a second, or unlimited.", valueName: "size"))
    var bandwidth: String?
    @Option(
        help: ArgumentHelp(
            "Space for its queues in each range; 64MiB for a new target.", valueName: "size"))
    var queueLimit: String?
    @Flag(help: "Do not test the connection.")
    var noCheck = false

    func change(_ environment: [String: String] = SettingText.environment) throws -> TargetChange {
        var change = TargetChange()
        let (options, secrets) = try (Self.pairs(option, of: "--option"), secrets(environment))
        change.options = options.isEmpty ? nil : options
        change.secrets = secrets.isEmpty ? nil : secrets
        change.caCertificates = try targetCaFile.map {
            try SourceOptions.certificates(in: $0.trimmed, flag: "--target-ca-file")
        }
        change.accounts = account.isEmpty ? nil : account
        change.bytesPerSecond = try bandwidth.map { try RateOption.parse($0, flag: "--bandwidth") }
        if let queueLimit {
            guard let bytes = ByteSize.parse(queueLimit) else {
                throw ValidationError("--queue-limit must be a size, such as 256MiB")
            }
            change.queueLimitBytes = UInt64(bytes)
        }
        change.check = noCheck ? false : nil
        return change
    }

    /// Messages leave out the path or variable, where a secret may have been typed by mistake.
    private func secrets(_ environment: [String: String]) throws -> [String: String] {
        var secrets: [String: String] = [:]
        for (name, path) in try Self.pairs(secretFile, of: "--secret-file") {
            do { secrets[name] = try TextFile.secret(path) } catch {
                throw CommandFailure("--secret-file \(name): the file \(error)")
            }
        }
        for (name, variable) in try Self.pairs(secretEnv, of: "--secret-env") {
            guard secrets.updateValue(environment[variable] ?? "", forKey: name) == nil else {
                throw ValidationError("the secret \(name.printable) is given twice; keep one")
            }
        }
        if let name = secrets.filter(\.value.isEmpty).keys.min() {
            throw CommandFailure(
                "the secret \(name) is empty; fill its file, or export its variable")
        }
        return secrets
    }

    private static func pairs(_ words: [String], of flag: String) throws -> [String: String] {
        var pairs: [String: String] = [:]
        for word in words {
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty, !parts[1].allSatisfy({ $0 == "=" }) else {
                throw ValidationError("\(flag) needs a name, = and a value")
            }
            guard pairs.updateValue(String(parts[1]), forKey: String(parts[0])) == nil else {
                throw ValidationError("\(flag) \(parts[0].printable) is given twice; keep one")
            }
        }
        return pairs
    }
}
