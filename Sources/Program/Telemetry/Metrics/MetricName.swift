/// Formats metric names and labels for Prometheus (text exposition format 0.0.4).
///
/// A scrape calls these functions for every sample, so they work on bytes.
enum MetricName {
    /// Reduces a name to letters, digits and underscores, and adds the prefix: `raft.fsync` becomes
    /// `dst_raft_fsync`. Prometheus' standard `process_` names get no prefix.
    static func name(_ label: String, suffix: String = "") -> String {
        let plain = identifier(label)
        let isPrefixed = plain.hasPrefix("dst_") || plain.hasPrefix("process_")
        return (isPrefixed ? plain : "dst_" + plain) + (plain.hasSuffix(suffix) ? "" : suffix)
    }

    /// `{code="200",operation="GetObject"}`, sorted; empty for none.
    static func labels(_ dimensions: [(String, String)]) -> String {
        if dimensions.isEmpty { return "" }
        var text = ""
        for (name, value) in dimensions.sorted(by: <) {
            text += text.isEmpty ? "{" : ","
            text += "\(identifier(name))=\"\(escaped(value))\""
        }
        return text + "}"
    }

    private static func identifier(_ text: String) -> String {
        let bytes = text.utf8.map { byte in
            switch Unicode.Scalar(byte) {
            case "a"..."z", "A"..."Z", "0"..."9": byte
            default: UInt8(ascii: "_")
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func escaped(_ value: String) -> String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(value.utf8.count)
        for byte in value.utf8 {
            switch Unicode.Scalar(byte) {
            case "\\", "\"": bytes += [UInt8(ascii: "\\"), byte]
            case "\n": bytes += "\\n".utf8
            default: bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
