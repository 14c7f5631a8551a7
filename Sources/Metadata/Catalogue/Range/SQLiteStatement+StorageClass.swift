import Messages
import SQLite

extension SQLiteStatement {
    private static let className: [UInt8] = Array([ProtoNameValue].storageClassName.utf8)

    /// The storage class in a column that holds a head; empty for `STANDARD`. Decoding every head
    /// would cost more than the rest of a listing, so it first looks for the header's name.
    func storageClass(inHead column: Int32) throws(SQLiteError) -> String {
        let name = Self.className
        let mayHaveClass: Bool = withBytes(column) { head in
            // A string follows its length.
            let length = UInt8(name.count)
            for index in 0..<max(0, head.count - name.count) where head[index] == length {
                if head[(index + 1)...].starts(with: name) { return true }
            }
            return false
        }
        guard mayHaveClass else { return "" }
        return try decodeFields(ProtoObjectHead.self, bytes(column)).headers.storageClass ?? ""
    }
}
