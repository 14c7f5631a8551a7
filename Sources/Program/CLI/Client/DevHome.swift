import Core
import Foundation

/// The directory of a dev cluster: what it keeps besides its nodes' data.
///
/// | file | |
/// |---|---|
/// | `client.env` | shell variables for stock S3 clients |
/// | `addresses` | a line `name host:port` per node |
/// | `secrets/` | cluster secret, encryption key, root key; the owner's alone |
/// | `nodes/NAME/` | data directory of each node |
struct DevHome: Sendable {
    let path: String

    var clientEnvironmentPath: String { path + "/client.env" }
    var addressesPath: String { path + "/addresses" }
    var secretsPath: String { path + "/secrets" }

    func nodePath(_ name: String) -> String { path + "/nodes/" + name }

    /// Variables of `client.env`.
    func clientEnvironment() throws -> [String: String] {
        let text = try CommandFailure.reading(clientEnvironmentPath)
        var variables: [String: String] = [:]
        for line in text.split(whereSeparator: \.isNewline) where line.hasPrefix("export ") {
            let pair = line.dropFirst("export ".count).split(separator: "=", maxSplits: 1)
            guard pair.count == 2 else { continue }
            let isQuoted = pair[1].hasPrefix("'")
            variables[String(pair[0])] = String(
                isQuoted ? pair[1].dropFirst().dropLast().replacing("'\\''", with: "'") : pair[1])
        }
        return variables
    }

    /// Nodes by name, in the order they were started.
    func addresses() throws -> [(name: String, address: HostPort)] {
        let text = try CommandFailure.reading(addressesPath)
        return text.split(whereSeparator: \.isNewline).compactMap { line in
            let words = line.split(separator: " ")
            guard words.count == 2, let address = HostPort(words[1]) else { return nil }
            return (String(words[0]), address)
        }
    }
}
