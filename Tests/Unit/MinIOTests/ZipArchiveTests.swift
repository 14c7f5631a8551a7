import Core
import Testing

@testable import MinIO

struct ZipArchiveTests {
    private let content = Array("content".utf8)

    /// With one file, `a`, in one uncompressed Deflate block.
    private var zip: [UInt8] {
        func words(_ values: Int...) -> [UInt8] {
            values.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8 & 0xFF)] }
        }
        let data = [1] + words(content.count, ~content.count) + content
        let crc = Int(CRC32.of(content))
        let fields = words(20, 0, 8, 0, 0, crc, crc >> 16, data.count, 0, content.count, 0, 1, 0)
        let name = Array("a".utf8)
        let file = [words(0x4B50, 0x0403), fields, name, data].flatMap { $0 }
        let record = [words(0x4B50, 0x0201, 20), fields, words(0, 0, 0, 0, 0, 0, 0), name].flatMap {
            $0
        }
        return file + record + words(0x4B50, 0x0605, 0, 0, 1, 1, record.count, 0, file.count, 0, 0)
    }

    @Test func damageNeverYieldsOtherContent() throws {
        let zip = zip
        #expect(try ZipArchive(zip).file("a") == content)
        for index in zip.indices {
            #expect(throws: FormatError.self) { try ZipArchive(Array(zip[..<index])) }
            for byte in [0, 0xFF, zip[index] ^ 1] {
                var damaged = zip
                damaged[index] = byte
                let read = try? ZipArchive(damaged).file("a")
                #expect(read == nil || read == content)
            }
        }
    }
}
