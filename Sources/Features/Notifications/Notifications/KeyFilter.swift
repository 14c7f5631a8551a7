import Core
import Foundation
import Messages
import S3

/// The prefix or the suffix that a rule requires of keys.
enum KeyFilter: String {
    case prefix, suffix

    /// The bytes that a filter's value stands for. S3 takes it URL-encoded. MinIO takes a pattern,
    /// of which a `*` at the open end is supported.
    func bytes(of value: String, in format: EventFormat) throws(S3Error) -> Data {
        func refusal(_ problem: String) -> S3Error {
            .invalidArgument(rawValue, value, "The \(rawValue) \(problem).")
        }
        var bytes = Array(value.utf8)
        if format == .s3 {
            guard let decoded = PercentCoding.decode(bytes, plusIsSpace: true) else {
                throw refusal("must be URL-encoded: write % as %25")
            }
            bytes = decoded
        } else {
            let star = UInt8(ascii: "*")
            if self == .prefix, bytes.last == star { bytes.removeLast() }
            if self == .suffix, bytes.first == star { bytes.removeFirst() }
            if bytes.contains(star) { throw refusal("has a wildcard, which is not supported") }
        }
        guard bytes.count <= Limits.objectKeyBytesMax else {
            throw refusal("is longer than \(Limits.objectKeyBytesMax) bytes")
        }
        return Data(bytes)
    }
}

extension ProtoChangeRule {
    /// Whether one change can match both.
    func overlaps(_ other: Self) -> Bool {
        kinds & other.kinds != 0 && zip(prefix, other.prefix).allSatisfy(==)
            && zip(suffix.reversed(), other.suffix.reversed()).allSatisfy(==)
    }
}
