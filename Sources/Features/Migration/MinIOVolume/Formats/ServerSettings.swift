import Foundation

/// A `config.json`: what `mc admin config set` has stored.
package struct ServerSettings {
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
    package static func read(_ layout: VolumeLayout, staticKey: [UInt8]?) throws -> ServerSettings?
    {
        let path = "config/config.json"
        return try OpenBucket.with(Drive.systemName, on: layout.sets) { try $0.contents(of: path) }
            .map { try ServerSettings(StaticKey(bytes: staticKey).plaintext(of: $0, path: path)) }
    }

    /// Of the default target; `nil` if it is empty.
    package subscript(subsystem: String, key: String) -> String? {
        entries[subsystem]??["_"]??.first { $0.key == key && !$0.value.isEmpty }?.value
    }
}
