import CZlib
import Core

/// A zip file in memory (PKWARE's APPNOTE, section 4.3), without ZIP64 and encryption.
struct ZipArchive {
    private static let damaged = FormatError("the zip file is damaged")

    private let bytes: [UInt8]
    /// With the offset of each file's record in the central directory.
    private var entries: [(name: String, record: Int)] = []

    init(_ bytes: [UInt8]) throws(FormatError) {
        self.bytes = bytes
        // The end record has 22 bytes and a comment of up to 64 KiB.
        let end = bytes.indices.dropLast(21).suffix(1 << 16).last {
            bytes[$0...].starts(with: [0x50, 0x4B, 5, 6])
        }
        guard let end else { throw FormatError("it is not a zip file, or it is truncated") }
        var record = try number(at: end + 16, size: 4)
        for _ in 0..<(try number(at: end + 10, size: 2)) {
            guard try number(at: record, size: 4) == 0x0201_4B50 else { throw Self.damaged }
            let name = try slice(at: record + 46, size: try number(at: record + 28, size: 2))
            entries.append((String(decoding: name, as: UTF8.self), record))
            let extra = try number(at: record + 30, size: 2)
            record = name.endIndex + extra + (try number(at: record + 32, size: 2))
        }
    }

    /// - Returns: `nil` if there is no such file.
    func file(_ name: String) throws(FormatError) -> [UInt8]? {
        let found = entries.filter { $0.name == name }
        guard let record = found.first?.record else { return nil }
        guard found.count == 1 else { throw FormatError("the file appears twice") }
        let method = try number(at: record + 10, size: 2)
        guard try number(at: record + 8, size: 2) & 1 == 0, method == 0 || method == Z_DEFLATED
        else { throw FormatError("the file is encrypted, or not compressed with Deflate") }
        let size = try number(at: record + 24, size: 4)
        guard size <= MinIOLimits.fileBytesMax else {
            throw FormatError("it has \(size) bytes, and the limit is \(MinIOLimits.fileBytesMax)")
        }
        let header = try number(at: record + 42, size: 4)
        let skipped = try number(at: header + 26, size: 2) + number(at: header + 28, size: 2)
        let data = try slice(at: header + 30 + skipped, size: try number(at: record + 20, size: 4))
        guard let content = method == 0 ? Array(data) : Self.inflated(data, size: size),
            content.count == size, Int(CRC32.of(content)) == (try number(at: record + 16, size: 4))
        else { throw Self.damaged }
        return content
    }

    private func slice(at offset: Int, size: Int) throws(FormatError) -> ArraySlice<UInt8> {
        guard offset + size <= bytes.count else { throw Self.damaged }
        return bytes[offset..<offset + size]
    }

    private func number(at offset: Int, size: Int) throws(FormatError) -> Int {
        try slice(at: offset, size: size).reversed().reduce(0) { $0 << 8 | Int($1) }
    }

    /// - Returns: `nil` unless the data inflates to exactly that size.
    private static func inflated(_ data: ArraySlice<UInt8>, size: Int) -> [UInt8]? {
        // zlib keeps the stream's address.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        stream.initialize(to: z_stream())
        defer { stream.deallocate() }
        // Negative window bits select raw Deflate.
        let streamSize = Int32(MemoryLayout<z_stream>.size)
        guard inflateInit2_(stream, -MAX_WBITS, ZLIB_VERSION, streamSize) == Z_OK else {
            return nil
        }
        defer { inflateEnd(stream) }
        var content = [UInt8](repeating: 0, count: size)
        let status = data.withUnsafeBufferPointer { input in
            content.withUnsafeMutableBufferPointer { output in
                stream.pointee.next_in = input.baseAddress
                stream.pointee.avail_in = uInt(input.count)
                stream.pointee.next_out = output.baseAddress
                stream.pointee.avail_out = uInt(output.count)
                return inflate(stream, Z_FINISH)
            }
        }
        return status == Z_STREAM_END && stream.pointee.avail_out == 0 ? content : nil
    }
}
