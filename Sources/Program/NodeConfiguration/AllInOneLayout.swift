import Core
import Foundation
import NodeSettings

/// The data directory of `NODE_TYPE=all`: an ordinary data directory for each role, and the secrets
/// that the node generated.
package struct AllInOneLayout: Sendable {
    package static let secretsName: String = "secrets"
    /// Of a catalogue replica that a recovery did not use, and of one that is being deleted.
    package static let setAsidePrefix: String = "superseded-"
    package static let discardedPrefix: String = "discarded-"

    package let path: String

    package init(path: String) { self.path = path }

    package var secretsPath: String { "\(path)/\(Self.secretsName)" }

    /// Exists if a MinIO service had no certificate at its last start.
    package var plainHTTPMarkPath: String { path + "/.plain-http" }

    /// Lists the SHA-256 of each secret that was derived from the root password here.
    package var derivedMarkPath: String { path + "/.derived-secrets" }

    package static func derivedMark(of secret: [UInt8]) -> String {
        Hex.encode(Digest.of(secret, .sha256)) + "\n"
    }

    /// A derived secret counts only once the node has joined with it: the password may be wrong.
    func isProvisional(_ secret: [UInt8]) -> Bool {
        !holdsData && isMarkedDerived(secret)
    }

    package func isMarkedDerived(_ secret: [UInt8]) -> Bool {
        guard let marks = FileManager.default.contents(atPath: derivedMarkPath) else {
            return false
        }
        return String(decoding: marks, as: UTF8.self).contains(Self.derivedMark(of: secret))
    }

    package func path(of role: NodeRole) -> String { "\(path)/\(role.rawValue)" }

    package func path(of secret: Setting) -> String { "\(secretsPath)/\(secret.credentialName)" }

    package func stores(_ secret: Setting) -> Bool {
        FileManager.default.fileExists(atPath: path(of: secret))
    }

    var hasSecretsDirectory: Bool { FileManager.default.fileExists(atPath: secretsPath) }

    /// Whether a node of this type has ever started here.
    package var exists: Bool { NodeRole.allCases.contains(where: hasIdentity) || hasAddedReplica }

    /// The directories of the catalogue replicas here: `coordinator`, and those that a node with
    /// several disks has added. Their names are unique, as those of its storage directories are.
    package var replicaPaths: [String] {
        replicaDirectories.filter { FileManager.default.fileExists(atPath: $0 + "/node.json") }
    }

    /// The same, with those that have no identity.
    package var replicaDirectories: [String] {
        let added: [String] = ((try? DataDirectory.files(in: path)) ?? []).filter(
            Self.isAddedReplica)
        return ([NodeRole.coordinator.rawValue] + added).map { "\(path)/\($0)" }
            .filter { FileManager.default.fileExists(atPath: $0) }
    }

    package func newReplicaPath() -> String {
        "\(path(of: .coordinator))-\(Hex.encode(UInt32.random(in: .min ... .max).bigEndianBytes))"
    }

    package static func isAddedReplica(_ name: String) -> Bool { isUnique(name, of: .coordinator) }

    /// Whether a node may create a directory of this name here.
    package static func isOwnName(_ name: String) -> Bool {
        NodeRole(rawValue: name) != nil || name == secretsName || isAddedReplica(name)
            || isUnique(name, of: .storage) || isUnique(name, after: setAsidePrefix)
            || isUnique(name, after: discardedPrefix)
    }

    /// The directories with ``setAsidePrefix`` or ``discardedPrefix``.
    package func paths(withPrefix prefix: String) -> [String] {
        ((try? DataDirectory.files(in: path)) ?? []).filter { Self.isUnique($0, after: prefix) }
            .map { "\(path)/\($0)" }
    }

    /// Whether this is an entry of `DATA_PATHS` that has been used.
    var hasDiskDirectory: Bool {
        ((try? DataDirectory.files(in: path)) ?? []).contains { Self.isUnique($0, of: .storage) }
    }

    private static func isUnique(_ name: String, of role: NodeRole) -> Bool {
        isUnique(name, after: role.rawValue + "-")
    }

    private static func isUnique(_ name: String, after prefix: String) -> Bool {
        name.hasPrefix(prefix) && Hex.decode(String(name.dropFirst(prefix.count)))?.count == 4
    }

    package static func modificationDate(of file: String) -> Date? {
        (try? FileManager.default.attributesOfItem(atPath: file))?[.modificationDate] as? Date
    }

    package var hasAddedReplica: Bool { replicaPaths.contains { $0 != path(of: .coordinator) } }

    /// Whether any role may have stored data.
    package var holdsData: Bool { NodeRole.allCases.contains(where: hasJoined) || hasAddedReplica }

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
