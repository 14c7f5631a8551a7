import Core
import Foundation

/// The data directory of `NODE_TYPE=all`: an ordinary data directory for each role, and the secrets
/// that the node generated.
package struct AllInOneLayout: Sendable {
    package static let secretsName: String = "secrets"

    package let path: String

    package init(path: String) { self.path = path }

    package var secretsPath: String { "\(path)/\(Self.secretsName)" }

    package func path(of role: NodeRole) -> String { "\(path)/\(role.rawValue)" }

    package func path(of secret: Setting) -> String { "\(secretsPath)/\(secret.credentialName)" }

    package func stores(_ secret: Setting) -> Bool {
        FileManager.default.fileExists(atPath: path(of: secret))
    }

    var hasSecretsDirectory: Bool { FileManager.default.fileExists(atPath: secretsPath) }

    /// Whether a node of this type has ever started here.
    package var exists: Bool { NodeRole.allCases.contains(where: hasIdentity) }

    /// Whether any role may have stored data.
    package var holdsData: Bool { NodeRole.allCases.contains(where: hasJoined) }

    /// A corrupt identity counts as joined. Opening the role's directory reports it.
    package func hasJoined(_ role: NodeRole) -> Bool {
        guard hasIdentity(role) else { return false }
        do {
            return try DataDirectory.read(path(of: role))?.cluster != nil
        } catch {
            return true
        }
    }

    package func hasIdentity(_ role: NodeRole) -> Bool {
        FileManager.default.fileExists(atPath: path(of: role) + "/node.json")
    }
}
