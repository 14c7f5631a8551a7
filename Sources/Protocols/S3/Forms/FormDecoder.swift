/// Reads the body of a form upload: the fields, then the file, then a rest that is ignored.
///
/// ```
/// append, form() … until it returns one ─► append, fileBytes() … to the body's end ─► finish
/// ```
///
/// The file is known to be whole only once ``finish()`` has returned.
package struct FormDecoder: Sendable {
    private enum Phase { case fields, file, rest }

    private var parser: MultipartFormParser
    private var phase = Phase.fields
    private var fields: [(name: String, value: [UInt8])] = []
    private var fileStart = 0
    /// Of the file, so far.
    package private(set) var fileSize = 0

    package init(contentType: String?) throws(S3Error) {
        parser = try MultipartFormParser(contentType: contentType)
    }

    /// Call when ``form()`` or ``fileBytes()`` has returned `nil`.
    package mutating func append(_ piece: UnsafeRawBufferPointer) { parser.append(piece) }

    /// - Returns: The fields, once the file begins; `nil` if more bytes are needed.
    package mutating func form() throws(S3Error) -> PostForm? {
        precondition(phase == .fields, "a body has one form")
        while true {
            let event = try parser.next()
            guard parser.consumedBytes <= FormLimits.leadingBytesMax else {
                throw PostForm.tooLarge
            }
            switch event {
            case nil: return nil
            case .content(let bytes): fields[fields.count - 1].value += bytes
            case .part(let name, let filename):
                guard Self.isFile(name) else {
                    fields.append((name, []))
                    continue
                }
                phase = .file
                fileStart = parser.consumedBytes
                defer { fields = [] }
                return try PostForm(fields, filename: filename ?? "")
            }
        }
    }

    /// - Returns: More of the file, not empty; `nil` if more bytes are needed.
    package mutating func fileBytes() throws(S3Error) -> ArraySlice<UInt8>? {
        precondition(phase != .fields, "the form comes first")
        while let event = try parser.next() {
            switch event {
            case .content(let bytes):
                guard phase == .file else { continue }
                fileSize += bytes.count
                return bytes
            case .part(let name, _):
                // Ignoring it like other late fields would report a lost file as stored.
                if Self.isFile(name) { throw Self.notOneFile }
                phase = .rest
            }
        }
        guard parser.consumedBytes - fileStart - fileSize <= FormLimits.trailingBytesMax else {
            throw S3Error(
                .maxMessageLengthExceeded,
                "The form has more than \(FormLimits.trailingBytesMax) bytes after its file.")
        }
        return nil
    }

    /// Call at the end of the body. It throws unless there was a file.
    package func finish() throws(S3Error) {
        try parser.finish()
        if phase == .fields { throw Self.notOneFile }
    }

    private static func isFile(_ name: String) -> Bool { name.lowercased() == "file" }

    private static let notOneFile = S3Error(
        .incorrectNumberOfFilesInPOSTRequest,
        "POST requires exactly one file upload per request, in a field named 'file'.")
}
