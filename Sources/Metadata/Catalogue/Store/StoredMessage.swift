import SQLite
import SwiftProtobuf

/// Decodes what a store wrote itself: anything else there is damage.
func decode<Value: Message>(_ type: Value.Type, _ bytes: [UInt8]) throws(SQLiteError) -> Value {
    guard let value = try? Value(serializedBytes: bytes) else {
        throw SQLiteError.damage("a stored \(type) cannot be decoded")
    }
    return value
}

/// As ``decode(_:_:)``, into a message that has only some of the stored fields.
func decodeFields<Value: Message>(
    _ type: Value.Type, _ bytes: [UInt8]
) throws(SQLiteError) -> Value {
    var options = BinaryDecodingOptions()
    options.discardUnknownFields = true
    guard let value = try? Value(serializedBytes: bytes, options: options) else {
        throw SQLiteError.damage("a stored \(type) cannot be decoded")
    }
    return value
}

/// Encoding to memory fails only for text that is not UTF-8, which decoding has refused.
func encode(_ message: some Message) -> [UInt8] { (try? message.serializedBytes()) ?? [] }
