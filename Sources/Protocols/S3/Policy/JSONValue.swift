import Core

/// A JSON value (RFC 8259) that knows where it starts, so that errors can name a position.
///
/// Foundation's decoders report no positions for values and accept duplicate names, which would
/// let a second `Effect` or condition silently replace the first.
package struct JSONValue: Sendable {
    package enum Content: Sendable {
        case null
        case bool(Bool)
        /// As written.
        case number(String)
        case string(String)
        case array([JSONValue])
        /// In the order written; names are unique.
        case object([Member])
    }

    package struct Member: Sendable {
        package let name: String
        /// Of the name.
        package let offset: Int
        package let value: JSONValue
    }

    package let content: Content
    /// In bytes from the start of the document.
    package let offset: Int

    /// The text as a JSON string, with its quotes.
    package static func quoted(_ text: String) -> String { "\"\(text.printableJSONEscaped)\"" }
}

extension JSONValue {
    /// Takes time and memory linear in the size, which the caller limits.
    package init(parsing bytes: [UInt8], depthMax: Int) throws(JSONError) {
        var reader = JSONReader(bytes: bytes, depthMax: depthMax)
        self = try reader.document()
    }

    /// Reads an object member by member, so that its size does not decide the memory needed.
    /// `null` counts as an empty object.
    ///
    /// - Parameters:
    ///   - memberBytesMax: Of one member as written.
    ///   - valuesMax: In one member.
    ///   - visit: Gets each member and the number of its values.
    package static func forEachMember(
        of bytes: [UInt8], depthMax: Int, memberBytesMax: Int, valuesMax: Int,
        visit: (Member, _ valueCount: Int) throws -> Void
    ) throws {
        var reader = JSONReader(bytes: bytes, depthMax: depthMax)
        (reader.memberBytesMax, reader.valuesMax) = (memberBytesMax, valuesMax)
        try reader.forEachMember(visit)
    }
}

/// What is wrong with a document, and where.
package struct JSONError: Error, Equatable, Sendable {
    package let offset: Int
    package let reason: String
    /// The document exceeds a limit, and the reason quotes nothing of it.
    package var isLimit = false

    /// `line 1, column 7`. Columns count Unicode scalars.
    package func position(in bytes: [UInt8]) -> String {
        var (line, column) = (1, 1)
        for byte in bytes.prefix(offset) {
            if byte == UInt8(ascii: "\n") {
                (line, column) = (line + 1, 1)
            } else if !UTF8.isContinuation(byte) {
                column += 1
            }
        }
        return "line \(line), column \(column)"
    }
}

private struct JSONReader {
    let bytes: [UInt8]
    let depthMax: Int
    var index = 0
    var memberBytesMax = Int.max
    var valuesMax = Int.max
    /// Where the member of the root began, and its values so far.
    var memberStart = 0
    var valueCount = 0

    private var next: UInt8? { index < bytes.count ? bytes[index] : nil }

    mutating func document() throws(JSONError) -> JSONValue {
        // Editors on Windows write a byte order mark.
        _ = skip("\u{FEFF}")
        let root = try value(depth: 0)
        guard next == nil else { throw expected("the end of the document") }
        return root
    }

    mutating func forEachMember(_ visit: (JSONValue.Member, Int) throws -> Void) throws {
        _ = skip("\u{FEFF}")
        skipSpace()
        if !skip("null") {
            guard skip("{") else { throw expected("an object") }
            var names: Set<String> = []
            skipSpace()
            if !skip("}") {
                repeat {
                    (memberStart, valueCount) = (index, 0)
                    let next = try member(depth: 1, among: &names)
                    try checkLimits()
                    try visit(next, valueCount)
                } while skip(",")
                guard skip("}") else { throw expected("',' or '}'") }
            }
        }
        skipSpace()
        guard next == nil else { throw expected("the end of the document") }
    }

    private func checkLimits() throws(JSONError) {
        guard valueCount > valuesMax || index - memberStart > memberBytesMax else { return }
        let limit = valueCount > valuesMax ? "\(valuesMax) values" : "\(memberBytesMax) bytes"
        throw JSONError(
            offset: memberStart, reason: "an entry exceeds the limit of \(limit)", isLimit: true)
    }

    /// Also skips the white space on both sides.
    private mutating func value(depth: Int) throws(JSONError) -> JSONValue {
        skipSpace()
        valueCount += 1
        try checkLimits()
        let offset = index
        let content: JSONValue.Content
        if next == UInt8(ascii: "{") || next == UInt8(ascii: "[") {
            guard depth < depthMax else {
                throw JSONError(offset: index, reason: "nested deeper than \(depthMax) levels")
            }
        }
        if skip("{") {
            content = .object(try members(depth: depth + 1))
        } else if skip("[") {
            content = .array(try elements(depth: depth + 1))
        } else if skip("\"") {
            content = .string(try string())
        } else if skip("true") {
            content = .bool(true)
        } else if skip("false") {
            content = .bool(false)
        } else if skip("null") {
            content = .null
        } else {
            content = .number(try number())
        }
        skipSpace()
        return JSONValue(content: content, offset: offset)
    }

    private mutating func members(depth: Int) throws(JSONError) -> [JSONValue.Member] {
        var members: [JSONValue.Member] = []
        var names: Set<String> = []
        skipSpace()
        if skip("}") { return members }
        repeat { members.append(try member(depth: depth, among: &names)) } while skip(",")
        guard skip("}") else { throw expected("',' or '}'") }
        return members
    }

    private mutating func member(
        depth: Int, among names: inout Set<String>
    ) throws(JSONError) -> JSONValue.Member {
        skipSpace()
        let offset = index
        guard skip("\"") else { throw expected("a name in double quotes") }
        let name = try string()
        guard names.insert(name).inserted else {
            throw JSONError(offset: offset, reason: "\(name.excerpt) appears twice")
        }
        skipSpace()
        guard skip(":") else { throw expected("':'") }
        return .init(name: name, offset: offset, value: try value(depth: depth))
    }

    private mutating func elements(depth: Int) throws(JSONError) -> [JSONValue] {
        var elements: [JSONValue] = []
        skipSpace()
        if skip("]") { return elements }
        repeat { elements.append(try value(depth: depth)) } while skip(",")
        guard skip("]") else { throw expected("',' or ']'") }
        return elements
    }

    /// After the opening quote.
    private mutating func string() throws(JSONError) -> String {
        let start = index - 1
        var text: [UInt8] = []
        while !skip("\"") {
            try checkLimits()
            guard let byte = next, byte >= 0x20 else { throw expected("a closing '\"'") }
            index += 1
            if byte == UInt8(ascii: "\\") {
                text.append(contentsOf: try escape().utf8)
            } else {
                text.append(byte)
            }
        }
        guard let string = String(validating: text, as: UTF8.self) else {
            throw JSONError(offset: start, reason: "invalid JSON: the string is not UTF-8")
        }
        return string
    }

    private static let escapes: [(letter: String, meaning: Unicode.Scalar)] = [
        ("\"", "\""), ("\\", "\\"), ("/", "/"), ("b", "\u{8}"), ("f", "\u{C}"), ("n", "\n"),
        ("r", "\r"), ("t", "\t"),
    ]

    /// After the backslash.
    private mutating func escape() throws(JSONError) -> Unicode.Scalar {
        let start = index - 1
        for (letter, meaning) in Self.escapes where skip(letter) { return meaning }
        guard skip("u") else { throw expected("an escape sequence") }
        var code = try codeUnit()
        if (0xD800..<0xDC00).contains(code), skip("\\u") {
            let low = try codeUnit()
            if (0xDC00..<0xE000).contains(low) {
                code = 0x10000 + (code - 0xD800) * 0x400 + (low - 0xDC00)
            }
        }
        guard let scalar = Unicode.Scalar(code) else {
            throw JSONError(offset: start, reason: "invalid JSON: unpaired surrogate")
        }
        return scalar
    }

    private mutating func codeUnit() throws(JSONError) -> UInt32 {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = next, let digit = Character(Unicode.Scalar(byte)).hexDigitValue else {
                throw expected("a hexadecimal digit")
            }
            unit = unit * 16 + UInt32(digit)
            index += 1
        }
        return unit
    }

    private mutating func number() throws(JSONError) -> String {
        let start = index
        _ = skip("-")
        guard skip("0") || skipDigits() else { throw expected("a value") }
        if skip("."), !skipDigits() { throw expected("a digit") }
        if skip("e") || skip("E") {
            _ = skip("+") || skip("-")
            guard skipDigits() else { throw expected("a digit") }
        }
        return String(decoding: bytes[start..<index], as: UTF8.self)
    }

    private mutating func skipDigits() -> Bool {
        let start = index
        while let byte = next, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) { index += 1 }
        return index > start
    }

    private mutating func skipSpace() {
        while let byte = next, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 {
            index += 1
        }
    }

    private mutating func skip(_ word: String) -> Bool {
        guard next == word.utf8.first, bytes[index...].starts(with: word.utf8) else { return false }
        index += word.utf8.count
        return true
    }

    private func expected(_ what: String) -> JSONError {
        let ending = next == nil ? ", but the document ends" : ""
        return JSONError(offset: index, reason: "invalid JSON: expected \(what)\(ending)")
    }
}

extension String {
    /// A client's text for a message: quoted, printable and short.
    var excerpt: String {
        let start = unicodeScalars.prefix(100)
        return "'\(String(start).printable)\(start.endIndex == endIndex ? "" : "...")'"
    }
}
