import Core
import Foundation
import S3

/// Where a client's run continues: its bucket, its instant and a position. Clients treat the text
/// as opaque.
struct UndoCursor: Hashable {
    /// `History.id`.
    let history: UInt64
    /// Microseconds since 1970.
    let time: Int64
    var position: Data = Data()
    /// Whether an earlier page could not change a key.
    var hasFailed: Bool = false

    var text: String {
        "\(Self.text(ofID: history)):\(time):\(Hex.encode(Array(position))):\(hasFailed)"
    }

    static func text(ofID id: UInt64) -> String { Hex.encode(id.bigEndianBytes) }

    static func id(_ text: String) throws(S3Error) -> UInt64 {
        guard text.utf8.count == 16, Hex.decode(text) != nil, let id = UInt64(text, radix: 16)
        else {
            throw S3Error(
                .invalidRequest, "A bucket's id has 16 hex digits, as `dstnode undo list` shows it."
            )
        }
        return id
    }
}

extension UndoCursor {
    init(_ text: String) throws(S3Error) {
        let fields: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
        guard fields.count == 4, let id = UInt64(fields[0], radix: 16), let time = Int64(fields[1]),
            time >= 0, let position = Hex.decode(fields[2]), let hasFailed = Bool(String(fields[3]))
        else { throw S3Error(.invalidRequest, "The cursor is not one from an earlier response.") }
        self.init(history: id, time: time, position: Data(position), hasFailed: hasFailed)
    }
}

/// The times of undo as operators write them, in microseconds since 1970.
enum UndoTime {
    /// Accepts an age, or RFC 3339. A date alone is refused, because its time zone is unknown.
    static func parse(_ text: String, now: WallTime) throws(S3Error) -> Int64 {
        if let age = DurationText.parse(text) {
            return max(0, now.milliseconds - Int64(age.wholeMilliseconds)) * 1000
        }
        // RFC 3339 allows a space in place of the T, which is how `date --rfc-3339` writes it.
        let stamp: String = text.uppercased().replacing(" ", with: "T", maxReplacements: 1)
        guard stamp.contains("T"), let time = ISODate.parseWithMilliseconds(stamp) else {
            throw S3Error(
                .invalidRequest,
                "'\(text.prefix(100).printable)' is neither an age such as 10m, nor a time with a "
                    + "zone such as 2030-01-31T12:00:00.5Z.")
        }
        guard time.milliseconds <= now.milliseconds + 1000 else {
            throw S3Error(
                .invalidRequest,
                "\(text.printable) is in the future: the gateway's clock shows "
                    + "\(ISODate.formatPrecise(now)).")
        }
        let fraction: Substring = stamp.drop { $0 != "." && $0 != "," }.dropFirst()
        let digits: Substring = (fraction.prefix(while: \.isNumber) + "000000").dropFirst(3)
        return max(0, time.milliseconds * 1000 + (Int64(digits.prefix(3)) ?? 0))
    }

    static func format(_ microseconds: Int64) -> String {
        let text: String = ISODate.formatPrecise(WallTime(milliseconds: microseconds / 1000))
        guard microseconds % 1000 != 0 else { return text }
        return "\(text.dropLast())\(String(1000 + microseconds % 1000).dropFirst())Z"
    }
}
