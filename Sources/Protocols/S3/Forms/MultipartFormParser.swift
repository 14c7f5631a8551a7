/// Splits a `multipart/form-data` body (RFC 7578) into parts as its bytes arrive. It holds the last
/// piece, and before that at most the headers of one part. Its time is linear in the body.
struct MultipartFormParser: Sendable {
    enum Event: Equatable {
        case part(name: String, filename: String?)
        /// More bytes of the current part; not empty.
        case content(ArraySlice<UInt8>)
    }

    private enum State { case preamble, afterBoundary, content, epilogue }

    private static let lineEnd: [UInt8] = [13, 10]
    private static let dashes = Array("--".utf8)

    /// CR LF, two dashes and the boundary.
    private let delimiter: [UInt8]
    /// How far the search advances for each value of the byte under the delimiter's end (Horspool).
    private let shifts: [Int]
    private var state = State.preamble
    /// The first delimiter needs no line break before it, so the body is given one.
    private var buffer = Self.lineEnd
    private var position = 0
    private var droppedBytes = -Self.lineEnd.count

    /// - Throws: `PreconditionFailed` for another type, as S3 does; `MalformedPOSTRequest`.
    init(contentType: String?) throws(S3Error) {
        guard let parameters = HeaderParameters(ArraySlice((contentType ?? "").utf8)) else {
            throw Self.malformed("the Content-Type header cannot be parsed")
        }
        guard parameters.type == "multipart/form-data" else {
            throw S3Error(
                .preconditionFailed,
                details: [
                    ("Condition", "Bucket POST must be of the enclosure-type multipart/form-data")
                ])
        }
        guard let boundary = parameters["boundary"],
            (1...FormLimits.boundaryBytesMax).contains(boundary.count),
            boundary.allSatisfy({ (0x20...0x7E).contains($0) })
        else { throw Self.malformed("the Content-Type header has no valid boundary") }
        let delimiter = Self.lineEnd + Self.dashes + boundary
        var shifts = [Int](repeating: delimiter.count, count: 256)
        for (index, byte) in delimiter.dropLast().enumerated() {
            shifts[Int(byte)] = delimiter.count - 1 - index
        }
        self.delimiter = delimiter
        self.shifts = shifts
    }

    /// Bytes of the body up to the end of the last event, or that are known to yield none.
    var consumedBytes: Int { droppedBytes + position }

    /// Call when ``next()`` has returned `nil`.
    mutating func append(_ piece: UnsafeRawBufferPointer) {
        buffer.removeFirst(position)
        droppedBytes += position
        position = 0
        buffer.append(contentsOf: piece)
    }

    /// - Returns: `nil` if more bytes are needed.
    mutating func next() throws(S3Error) -> Event? {
        while true {
            switch state {
            case .preamble, .content:
                let (end, isDelimiter) = endOfContent()
                let content = buffer[position..<end]
                position = end
                if state == .content, !content.isEmpty { return .content(content) }
                guard isDelimiter else { return nil }
                position += delimiter.count
                state = .afterBoundary
            case .afterBoundary:
                guard buffer[position...].starts(with: Self.dashes) else { return try part() }
                guard buffer.count > position + 2 else { return nil }
                let following = buffer[position + 2]
                guard HeaderParameters.isSpace(following) || Self.lineEnd.contains(following) else {
                    throw Self.malformed("text follows the closing boundary on its line")
                }
                state = .epilogue
            case .epilogue:
                position = buffer.count
                return nil
            }
        }
    }

    /// Call at the end of the body, when ``next()`` has returned `nil`.
    func finish() throws(S3Error) {
        let endsWithBoundary = state == .afterBoundary && buffer[position...] == Self.dashes[...]
        guard state == .epilogue || endsWithBoundary else {
            throw Self.malformed("it ends before its closing boundary")
        }
    }

    /// Where the next delimiter begins, or where one may begin whose end has not arrived.
    ///
    /// A delimiter has a CR only at its start, so comparisons that get past it never overlap.
    private func endOfContent() -> (end: Int, isDelimiter: Bool) {
        let length = delimiter.count
        var start = position
        // Two more bytes tell a delimiter from a line that merely begins like one.
        while start + length + 2 <= buffer.count {
            if buffer[start] == 13, buffer[start...].starts(with: delimiter) {
                let following = buffer[start + length..<start + length + 2]
                if following == Self.dashes[...] || following == Self.lineEnd[...]
                    || HeaderParameters.isSpace(buffer[start + length])
                {
                    return (start, true)
                }
            }
            start += shifts[Int(buffer[start + length - 1])]
        }
        return (start, false)
    }

    /// Reads the rest of the boundary's line and the headers below it.
    private mutating func part() throws(S3Error) -> Event? {
        var rest = buffer[position...].prefix(FormLimits.partHeaderBytesMax)
        let isFull = rest.count == FormLimits.partHeaderBytesMax
        var lines: [ArraySlice<UInt8>] = []
        while lines.count < 2 || lines.last?.isEmpty == false {
            guard let feed = rest.firstIndex(of: 10) else {
                if isFull { throw Self.malformed("the headers of a part are too long") }
                return nil
            }
            guard rest[..<feed].last == 13 else { throw Self.malformed("a line has no CR") }
            lines.append(rest[..<(feed - 1)])
            rest = rest[(feed + 1)...]
        }
        guard lines[0].allSatisfy(HeaderParameters.isSpace) else {
            throw Self.malformed("text follows a boundary on its line")
        }
        let event = try Self.part(headers: lines.dropFirst().dropLast())
        position = rest.startIndex
        state = .content
        return event
    }

    private static func part(headers: ArraySlice<ArraySlice<UInt8>>) throws(S3Error) -> Event {
        var dispositions: [HeaderParameters?] = []
        for line in headers {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else {
                throw malformed("a header of a part has no colon")
            }
            let value = line[(colon + 1)...]
            switch String(decoding: line[..<colon], as: UTF8.self).lowercased() {
            case "content-disposition": dispositions.append(HeaderParameters(value))
            case "content-transfer-encoding":
                // Storing the encoded bytes would corrupt the file.
                guard ["binary", "8bit", "7bit"].contains(HeaderParameters(value)?.type) else {
                    throw .notImplemented("Content-Transfer-Encoding")
                }
            default: continue
            }
        }
        guard dispositions.count == 1, let disposition = dispositions[0],
            disposition.type == "form-data", let name = disposition["name"]
        else { throw malformed("each part needs one Content-Disposition: form-data with a name") }
        let filename = disposition["filename*"].flatMap(extendedValue) ?? disposition["filename"]
        return .part(
            name: String(decoding: name, as: UTF8.self),
            filename: filename.map { String(decoding: $0, as: UTF8.self) })
    }

    /// RFC 8187: `UTF-8'language'percent-encoded`.
    private static func extendedValue(_ bytes: [UInt8]) -> [UInt8]? {
        let parts = bytes.split(
            separator: UInt8(ascii: "'"), maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, String(decoding: parts[0], as: UTF8.self).lowercased() == "utf-8"
        else { return nil }
        return PercentCoding.decode(parts[2])
    }

    private static func malformed(_ reason: String) -> S3Error {
        S3Error(
            .malformedPOSTRequest,
            "The body of your POST request is not well-formed multipart/form-data: \(reason).")
    }
}
