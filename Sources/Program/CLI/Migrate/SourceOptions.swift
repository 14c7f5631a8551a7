import AdminAPI
import ArgumentParser
import Core
import Foundation
import NIOSSL
import NodeConfiguration
import Wire

/// The store that a migration reads. Its key has no flag, because any user can list arguments.
struct SourceOptions: ParsableArguments {
    static let keyHelp = """
        The source's key comes from SOURCE_ACCESS_KEY, SOURCE_SECRET_KEY and, if it is temporary, \
        SOURCE_SESSION_TOKEN. With _FILE appended, each names a file that holds the value.
        """

    @Option(help: ArgumentHelp("The source's S3 endpoint, as gateways reach it.", valueName: "url"))
    var from: String?
    @Option(help: ArgumentHelp("Region to sign for at the source.", valueName: "region"))
    var sourceRegion: String?
    @Option(help: ArgumentHelp("PEM file of the source's private CA.", valueName: "file"))
    var sourceCaFile: String?

    func validate() throws {
        guard from == nil, sourceRegion != nil || sourceCaFile != nil else { return }
        throw ValidationError("--source-region and --source-ca-file need --from")
    }

    /// - Returns: `nil` without `--from`.
    func source(_ environment: [String: String] = SettingText.environment) throws -> MigrationStart?
    {
        guard let from else { return nil }
        let names = ["SOURCE_ACCESS_KEY", "SOURCE_SECRET_KEY"]
        let values = try names.map { try Self.secret($0, in: environment) }
        guard let accessKey = values[0], let secretKey = values[1] else {
            let missing = zip(names, values).filter { $1 == nil }.map(\.0)
            throw ValidationError(
                "\(missing.joined(separator: ", ")) not set; give a key that can read the source")
        }
        var source = MigrationStart(url: from.trimmed, accessKey: accessKey, secretKey: secretKey)
        source.region = sourceRegion?.trimmed
        source.sessionToken = try Self.secret("SOURCE_SESSION_TOKEN", in: environment)
        source.caCertificates = try sourceCaFile.map {
            try Self.certificates(in: $0.trimmed, flag: "--source-ca-file")
        }
        return source
    }

    private static func secret(_ name: String, in environment: [String: String]) throws -> String? {
        guard let path = environment[name + "_FILE"] else { return environment[name] }
        guard environment[name] == nil else {
            throw ValidationError("\(name) conflicts with \(name)_FILE; keep one of them")
        }
        let value: String
        do { value = try TextFile.secret(path) } catch {
            throw CommandFailure("\(name)_FILE: \(path) \(error)")
        }
        guard !value.isEmpty else {
            throw CommandFailure("\(name)_FILE: \(path) is empty; put the value into the file")
        }
        return value
    }

    /// Encoded again, so that a private key in the same file stays on this machine.
    static func certificates(in path: String, flag: String) throws -> String {
        do {
            return try PEMFile.read(path).certificates().map { certificate in
                let lines = try Data(certificate.toDERBytes()).base64EncodedString(
                    options: [.lineLength64Characters, .endLineWithLineFeed])
                return "-----BEGIN CERTIFICATE-----\n\(lines.trimmed)\n-----END CERTIFICATE-----\n"
            }.joined()
        } catch {
            throw CommandFailure("\(flag): \(error)")
        }
    }
}
