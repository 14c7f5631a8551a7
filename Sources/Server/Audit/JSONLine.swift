import Core

/// A JSON object on one line, with its fields in the order added. `JSONEncoder` keeps no order,
/// leaves Unicode line separators unescaped, and is too slow to run for every request.
struct JSONLine {
    private(set) var bytes: [UInt8] = []

    init(capacity: Int) { bytes.reserveCapacity(capacity) }

    mutating func add(_ name: StaticString, _ number: Int) { add(name, literal: String(number)) }

    mutating func add(_ name: StaticString, _ flag: Bool) {
        add(name, literal: flag ? "true" : "false")
    }

    mutating func add(_ name: StaticString, thousandths: Int) {
        let fraction = String(1000 + thousandths % 1000).dropFirst()
        add(name, literal: "\(thousandths / 1000).\(fraction)")
    }

    mutating func add(_ name: StaticString, _ text: String) {
        add(name, text.utf8, bytesMax: .max)
    }

    /// Adds a string or `null`. Text beyond `bytesMax` is replaced by an ellipsis, invalid UTF-8 by
    /// U+FFFD, and control and invisible characters are escaped.
    mutating func add(
        _ name: StaticString, _ text: (some Collection<UInt8>)?,
        bytesMax: Int = AuditLimits.nameBytesMax
    ) {
        guard let text else { return add(name, literal: "null") }
        add(name, literal: "\"")
        let isCut = text.count > bytesMax
        if !isCut, text.withContiguousStorageIfAvailable({ $0.allSatisfy(Self.isPlain) }) == true {
            bytes.append(contentsOf: text)
        } else {
            let kept = String(decoding: text.prefix(bytesMax), as: UTF8.self)
            bytes.append(contentsOf: kept.printableJSONEscaped.utf8)
            if isCut { bytes.append(contentsOf: "…".utf8) }
        }
        bytes.append(UInt8(ascii: "\""))
    }

    /// - Parameter elements: JSON values, separated by commas.
    mutating func add(_ name: StaticString, array elements: [UInt8]) {
        add(name, literal: "[")
        bytes.append(contentsOf: elements)
        bytes.append(UInt8(ascii: "]"))
    }

    /// Closes the object and ends the line.
    mutating func finished() -> [UInt8] {
        bytes.append(contentsOf: "}\n".utf8)
        return bytes
    }

    private mutating func add(_ name: StaticString, literal: String) {
        bytes.append(bytes.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
        bytes.append(UInt8(ascii: "\""))
        name.withUTF8Buffer { bytes.append(contentsOf: $0) }
        bytes.append(UInt8(ascii: "\""))
        bytes.append(UInt8(ascii: ":"))
        bytes.append(contentsOf: literal.utf8)
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        (0x20..<0x7F).contains(byte) && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
    }
}
