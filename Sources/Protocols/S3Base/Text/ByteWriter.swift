/// Appends to memory of a known capacity. An array checks for sharing and growth at each byte.
struct ByteWriter {
    private let memory: UnsafeMutableBufferPointer<UInt8>
    var count: Int = 0

    /// Stops the process if `fill` exceeds the capacity.
    @inline(__always)
    static func array(capacity: Int, _ fill: (inout ByteWriter) -> Void) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: capacity) { memory, count in
            var writer = ByteWriter(memory: memory)
            fill(&writer)
            count = writer.count
        }
    }

    var written: TextBytes { TextBytes(rebasing: memory[..<count]) }

    mutating func append(_ byte: UInt8) {
        precondition(count < memory.count)
        memory[count] = byte
        count += 1
    }

    mutating func append(_ bytes: TextBytes) {
        precondition(bytes.count <= memory.count - count)
        UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(memory)[count...])
            .copyMemory(from: UnsafeRawBufferPointer(bytes))
        count += bytes.count
    }

    mutating func append(_ text: String) { text.withBytes { append($0) } }

    mutating func append(_ text: String, then separator: Unicode.Scalar) {
        append(text)
        append(UInt8(ascii: separator))
    }
}
