import S3Base

/// The URL-safe alphabet without padding (RFC 7515, appendix C).
package enum Base64URL {
    static func encode(_ bytes: [UInt8]) -> String {
        swapped(Base64.encode(bytes).utf8.prefix { $0 != UInt8(ascii: "=") })
    }

    package static func decode(_ text: some Collection<UInt8>) -> [UInt8]? {
        Base64.decode(swapped(text) + String(repeating: "=", count: (4 - text.count % 4) % 4))
    }

    private static func swapped(_ text: some Collection<UInt8>) -> String {
        let bytes = text.map { byte in
            switch Unicode.Scalar(byte) {
            case "+": UInt8(ascii: "-")
            case "-": UInt8(ascii: "+")
            case "/": UInt8(ascii: "_")
            case "_": UInt8(ascii: "/")
            default: byte
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
