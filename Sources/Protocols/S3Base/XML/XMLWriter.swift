/// Writes a document of elements and text; everything is escaped here.
package struct XMLWriter {
    package private(set) var bytes: [UInt8]
    /// What every document begins with.
    package static let declaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
    private static let namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

    package init(capacity: Int = 512) {
        bytes = []
        bytes.reserveCapacity(capacity)
        raw(Self.declaration)
    }

    /// For elements that go into another document.
    package init(fragmentCapacity: Int) {
        bytes = []
        bytes.reserveCapacity(fragmentCapacity)
    }

    /// Opens the root element of one of S3's documents, in its name space.
    package mutating func openRoot(_ name: String) {
        raw("<\(name) xmlns=\"\(Self.namespace)\">")
    }

    /// - Parameter attributes: Written as they are.
    package mutating func open(_ name: String, attributes: String = "") {
        bytes.append(UInt8(ascii: "<"))
        raw(name)
        if !attributes.isEmpty { raw(attributes) }
        bytes.append(UInt8(ascii: ">"))
    }

    package mutating func close(_ name: String) {
        bytes.append(UInt8(ascii: "<"))
        bytes.append(UInt8(ascii: "/"))
        raw(name)
        bytes.append(UInt8(ascii: ">"))
    }

    package mutating func element(_ name: String, _ text: String) {
        open(name)
        self.text(text)
        close(name)
    }

    package mutating func element(_ name: String, utf8 text: some Sequence<UInt8>) {
        open(name)
        let isDone: Void? = text.withContiguousStorageIfAvailable { escape($0) }
        if isDone == nil { Array(text).withUnsafeBufferPointer { escape($0) } }
        close(name)
    }

    package mutating func text(_ text: String) {
        text.withBytes { escape($0) }
    }

    package mutating func element(_ name: String, _ value: Bool) {
        element(name, value ? "true" : "false")
    }

    package mutating func element(_ name: String, _ value: Int) { element(name, "\(value)") }

    /// Copies runs of plain ASCII at once.
    private mutating func escape(_ text: TextBytes) {
        var start = 0
        for index in 0..<text.count where !Self.isPlain(text[index]) {
            bytes.append(contentsOf: text.part(start..<index))
            escape(byte: text[index])
            start = index + 1
        }
        bytes.append(contentsOf: text.part(start...))
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "&"), UInt8(ascii: "<"), UInt8(ascii: ">"), UInt8(ascii: "\""): false
        default: byte >= 0x20 && byte < 0x7F
        }
    }

    private mutating func escape(byte: UInt8) {
        switch byte {
        case UInt8(ascii: "&"): raw("&amp;")
        case UInt8(ascii: "<"): raw("&lt;")
        case UInt8(ascii: ">"): raw("&gt;")
        case UInt8(ascii: "\""): raw("&quot;")
        // A reader would turn it into a line feed otherwise.
        case UInt8(ascii: "\r"): raw("&#13;")
        case ..<0x20, 0x7F: reference(byte)
        // The second byte of U+0080...U+009F, the C1 controls.
        case 0x80...0x9F where bytes.last == 0xC2:
            bytes.removeLast()
            reference(byte)
        default: bytes.append(byte)
        }
    }

    private mutating func reference(_ scalar: UInt8) { raw("&#x\(String(scalar, radix: 16));") }

    private mutating func raw(_ text: String) { text.withBytes { bytes.append(contentsOf: $0) } }
}
