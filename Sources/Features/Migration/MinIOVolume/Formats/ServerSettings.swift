import Foundation
import MinIO

/// A `config.json`: what `mc admin config set` has stored.
package struct ServerSettings {
    /// They are encrypted under another key than `MINIO_KMS_SECRET_KEY`.
    package struct WrongKey: Error, CustomStringConvertible {
        package var description: String { StaticKey.mismatch.description }
    }

    private struct Entry: Decodable { let key, value: String }

    /// By subsystem, target and key. The default target is `_`.
    package let values: [String: [String: [String: String]]]

    init(_ bytes: [UInt8]) throws {
        typealias Entries = [String: [String: [Entry]?]?]
        if let entries = try? JSONDecoder().decode(Entries.self, from: Data(bytes)) {
            values = entries.mapValues { targets in
                (targets ?? [:]).mapValues { list in
                    Dictionary((list ?? []).map { ($0.key, $0.value) }) { $0.isEmpty ? $1 : $0 }
                }
            }
        } else {
            values = try EarlySettings(bytes).values
        }
    }

    /// Blocks.
    ///
    /// - Returns: `nil` if the volume has none.
    /// - Throws: ``WrongKey``, among others.
    package static func read(_ store: VolumeStore) throws -> ServerSettings? {
        let path = "config/config.json"
        let stored = try OpenBucket.with(Drive.systemName, on: store.layout.sets) {
            try $0.contents(of: path)
        }
        do {
            return try stored.map { try ServerSettings(store.plaintext(of: $0, path: path)) }
        } catch let fault as VolumeFault where fault == StaticKey.mismatch {
            throw WrongKey()
        }
    }

    /// Whether MinIO has stored any user, key, group or policy. Blocks.
    package static func hasIdentities(_ layout: VolumeLayout) -> Bool {
        layout.drives.contains { drive in
            IAMFiles.Kind.allCases.contains {
                access("\(drive)/\(Drive.systemName)/\($0.folder)", F_OK) == 0
            }
        }
    }
}
