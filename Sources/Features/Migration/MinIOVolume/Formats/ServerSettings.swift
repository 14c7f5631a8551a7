import Foundation
import MinIO

/// A `config.json`: what `mc admin config set` has stored.
package struct ServerSettings {
    /// They are encrypted under another key than `MINIO_KMS_SECRET_KEY`.
    package struct WrongKey: Error, CustomStringConvertible {
        package var description: String { StaticKey.mismatch.description }
    }

    private struct Entry: Decodable { let key, value: String }

    /// By subsystem and target.
    private var entries: [String: [String: [Entry]?]?] = [:]

    init(_ bytes: [UInt8]) throws {
        guard let decoded = try? JSONDecoder().decode(type(of: entries), from: Data(bytes)) else {
            throw VolumeFault.invalid("JSON")
        }
        entries = decoded
    }

    /// Blocks.
    ///
    /// - Returns: `nil` if the volume has none.
    /// - Throws: ``WrongKey``, among others.
    package static func read(_ layout: VolumeLayout, staticKey: [UInt8]?) throws -> ServerSettings?
    {
        let path = "config/config.json"
        let stored = try OpenBucket.with(Drive.systemName, on: layout.sets) {
            try $0.contents(of: path)
        }
        do {
            return try stored.map {
                try ServerSettings(StaticKey(bytes: staticKey).plaintext(of: $0, path: path))
            }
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

    /// Of the default target; `nil` if it is empty.
    package subscript(subsystem: String, key: String) -> String? {
        entries[subsystem]??["_"]??.first { $0.key == key && !$0.value.isEmpty }?.value
    }
}
