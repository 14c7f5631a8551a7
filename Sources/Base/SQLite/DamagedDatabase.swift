import CSQLite
import Foundation

/// Reads the rows of a closed database without SQLite, which stops at the first damaged page. It
/// follows SQLite's "Database File Format", sections 1.6 and 2.1, and ignores the write-ahead log.
/// All calls block.
package final class DamagedDatabase {
    package enum Value: Equatable, Sendable {
        case null
        case integer(Int64)
        case text([UInt8])
        case blob([UInt8])
    }

    package struct Row: Sendable {
        /// `nil` in an index, and in a table without rowid.
        package let id: Int64?
        package let values: [Value]
    }

    private enum Item {
        case row(Row?)
        case child(Int)
    }

    private static let pageBytes: Int = SQLiteConnection.pageBytes
    private static let depthMax: Int = 20
    private static let rowBytesMax: Int64 = 64 << 20
    /// Each takes some milliseconds.
    private static let correctionsMax: Int = 1_000

    private let file: Int32
    private let pageCount: Int
    private var isVisited: [Bool]
    package private(set) var hasChecksums: Bool = false

    private var usableBytes: Int { Self.pageBytes - (hasChecksums ? Int(DST_TRAILER_BYTES) : 0) }

    package init(path: String) throws(SQLiteError) {
        file = open(path, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { throw FileSync.failure(path, "open") }
        pageCount = (FileSync.size(path) ?? 0) / Self.pageBytes
        isVisited = Array(repeating: false, count: pageCount + 1)
        hasChecksums = (1...1_024).contains { dst_page_is_valid(read($0), UInt32($0)) }
    }

    deinit { close(file) }

    /// Rewrites each page that one flipped bit keeps from matching its checksum. The checksum tells
    /// that from damage to two bits, and mistakes other damage for it once in 130,000 times.
    package func correctFlippedBits() throws(SQLiteError) {
        guard hasChecksums else { return }
        let bad = (1...pageCount).lazy.filter { self.page($0) == nil }.prefix(Self.correctionsMax)
        for number in bad {
            var bytes: [UInt8] = read(number)
            guard dst_page_correct_bit(&bytes, UInt32(number)) else { continue }
            guard pwrite(file, bytes, bytes.count, (number - 1) * bytes.count) == bytes.count,
                fsync(file) == 0
            else { throw FileSync.failure("page \(number)", "write") }
        }
    }

    /// Passes the rows of a B-tree in order, and `nil` wherever some cannot be read.
    package func walk(from root: Int, depth: Int = 0, _ body: (Row?) throws -> Void) rethrows {
        guard depth < Self.depthMax, visit(root), let items = items(of: root) else {
            return try body(nil)
        }
        for item in items {
            switch item {
            case .row(let row): try body(row)
            case .child(let number): try walk(from: number, depth: depth + 1, body)
            }
        }
    }

    /// Passes the rows of each page that no walk has reached, and that is not known to be free.
    package func forEachUnreachedPage(_ body: ([Row]) throws -> Void) rethrows {
        var trunk: Int = page(1).flatMap { Cursor($0, at: 32).peek(4) } ?? 0
        while visit(trunk), let bytes = page(trunk) {
            let count: Int = min(Cursor(bytes, at: 4).peek(4) ?? 0, usableBytes / 4 - 2)
            for slot in 0..<count { _ = visit(Cursor(bytes, at: 8 + 4 * slot).peek(4) ?? 0) }
            trunk = Cursor(bytes, at: 0).peek(4) ?? 0
        }
        for number in isVisited.indices.dropFirst() where !isVisited[number] {
            var rows: [Row] = []
            for case .row(let row?) in items(of: number) ?? [] { rows.append(row) }
            if !rows.isEmpty { try body(rows) }
        }
    }

    private func visit(_ number: Int) -> Bool {
        number > 0 && number <= pageCount && !exchange(&isVisited[number], with: true)
    }

    /// A page that cannot be read is zeros, which no check accepts.
    private func read(_ number: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: Self.pageBytes)
        _ = pread(file, &bytes, Self.pageBytes, (number - 1) * Self.pageBytes)
        return bytes
    }

    private func page(_ number: Int) -> [UInt8]? {
        guard number > 0, number <= pageCount else { return nil }
        let bytes: [UInt8] = read(number)
        guard !hasChecksums || dst_page_is_valid(bytes, UInt32(number)) else { return nil }
        return Array(bytes.prefix(usableBytes))
    }

    private func items(of number: Int) -> [Item]? {
        let start: Int = number == 1 ? 100 : 0
        guard let bytes = page(number), [2, 5, 10, 13].contains(bytes[start]),
            let count = Cursor(bytes, at: start + 3).peek(2), count * 2 < usableBytes
        else { return nil }
        let (isLeaf, hasRowID): (Bool, Bool) = (bytes[start] & 8 != 0, bytes[start] & 1 != 0)
        var pointers = Cursor(bytes, at: start + (isLeaf ? 8 : 12))
        var items: [Item] = []
        for _ in 0..<count {
            var cell = Cursor(bytes, at: pointers.number(2) ?? usableBytes)
            if !isLeaf { items.append(.child(cell.number(4) ?? 0)) }
            if isLeaf || !hasRowID { items.append(.row(row(at: &cell, hasRowID: hasRowID))) }
        }
        return isLeaf ? items : items + [.child(Cursor(bytes, at: start + 8).peek(4) ?? 0)]
    }

    private func row(at cell: inout Cursor, hasRowID: Bool) -> Row? {
        guard let length = cell.varint(), (1...Self.rowBytesMax).contains(length) else {
            return nil
        }
        let (size, id): (Int, Int64?) = (Int(length), hasRowID ? cell.varint() : nil)
        let most: Int = hasRowID ? usableBytes - 35 : (usableBytes - 12) * 64 / 255 - 23
        let least: Int = (usableBytes - 12) * 32 / 255 - 23
        let spilled: Int = least + (size - least) % (usableBytes - 4)
        guard var payload = cell.take(size <= most ? size : spilled <= most ? spilled : least)
        else {
            return nil
        }
        while payload.count < size {
            guard let bytes = cell.peek(4).flatMap(page) else { return nil }
            payload += bytes.dropFirst(4).prefix(size - payload.count)
            cell = Cursor(bytes, at: 0)
        }
        return Self.values(of: payload).map { Row(id: id, values: $0) }
    }

    /// None of our tables has floating-point numbers.
    private static func values(of payload: [UInt8]) -> [Value]? {
        var types = Cursor(payload, at: 0)
        guard let end = types.varint().map(Int.init), end > 0 else { return nil }
        var content = Cursor(payload, at: end)
        var values: [Value] = []
        while types.offset < end {
            guard let type = types.varint().map(Int.init) else { return nil }
            switch type {
            case 0: values.append(.null)
            case 8, 9: values.append(.integer(Int64(type - 8)))
            case 1...6:
                guard let bytes = content.take([1, 2, 3, 4, 6, 8][type - 1]) else { return nil }
                values.append(
                    .integer(bytes.reduce(bytes[0] < 128 ? 0 : -1) { $0 << 8 | Int64($1) }))
            case 12...:
                guard let bytes = content.take((type - 12) / 2) else { return nil }
                values.append(type.isMultiple(of: 2) ? .blob(bytes) : .text(bytes))
            default: return nil
            }
        }
        return content.offset == payload.count ? values : nil
    }
}

/// Reads big-endian fields; `nil` beyond the end.
private struct Cursor {
    private let bytes: [UInt8]
    private(set) var offset: Int

    init(_ bytes: [UInt8], at offset: Int) { (self.bytes, self.offset) = (bytes, offset) }

    mutating func take(_ count: Int) -> [UInt8]? {
        guard count <= bytes.count - offset else { return nil }
        offset += count
        return Array(bytes[offset - count..<offset])
    }

    mutating func number(_ count: Int) -> Int? { take(count)?.reduce(0) { $0 << 8 | Int($1) } }

    func peek(_ count: Int) -> Int? {
        var copy: Cursor = self
        return copy.number(count)
    }

    mutating func varint() -> Int64? {
        var value: Int64 = 0
        for _ in 0..<8 {
            guard let byte = number(1) else { return nil }
            value = value << 7 | Int64(byte & 0x7F)
            if byte < 0x80 { return value }
        }
        return number(1).map { value << 8 | Int64($0) }
    }
}
