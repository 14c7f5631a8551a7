import Core

/// Dates in HTTP (RFC 9110 section 5.6.7): written as IMF-fixdate, read in all three formats.
package enum HTTPDate {
    private static let weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
    private static let longWeekdays = [
        "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday",
    ]
    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    /// `Sun, 06 Nov 1994 08:49:37 GMT`
    package static func format(_ time: WallTime) -> String {
        let civil = CivilTime(time)
        return DateText.make(count: 29) { text in
            text.append(weekdays[civil.weekday])
            text.append(", ")
            text.append(civil.day, digits: 2)
            text.append(" ")
            text.append(months[civil.month - 1])
            text.append(" ")
            text.append(civil.year, digits: 4)
            text.append(" ")
            text.append(civil.hour, digits: 2)
            text.append(":")
            text.append(civil.minute, digits: 2)
            text.append(":")
            text.append(civil.second, digits: 2)
            text.append(" GMT")
        }
    }

    package static func parse(_ text: String) -> WallTime? {
        fixed(text) ?? rfc850(text) ?? asctime(text)
    }

    private static func fixed(_ text: String) -> WallTime? {
        var scanner = DateScanner(text)
        guard scanner.one(of: weekdays) != nil, scanner.skip(", "), let day = scanner.number(2),
            scanner.skip(" "), let month = scanner.one(of: months), scanner.skip(" "),
            let year = scanner.number(4), scanner.skip(" "), let time = time(&scanner),
            scanner.one(of: [" GMT", " +0000", " -0000", " UTC"]) != nil,
            scanner.isAtEnd
        else { return nil }
        return civil(year, month, day, time)
    }

    private static func rfc850(_ text: String) -> WallTime? {
        var scanner = DateScanner(text)
        guard scanner.one(of: longWeekdays) != nil, scanner.skip(", "),
            let day = scanner.number(2), scanner.skip("-"), let month = scanner.one(of: months),
            scanner.skip("-"), let year = scanner.number(2), scanner.skip(" "),
            let time = time(&scanner), scanner.skip(" GMT"), scanner.isAtEnd
        else { return nil }
        return civil(year + (year < 70 ? 2000 : 1900), month, day, time)
    }

    private static func asctime(_ text: String) -> WallTime? {
        var scanner = DateScanner(text)
        guard scanner.one(of: weekdays) != nil, scanner.skip(" "),
            let month = scanner.one(of: months), scanner.skip(" "),
            let day = scanner.skip(" ") ? scanner.number(1) : scanner.number(2),
            scanner.skip(" "), let time = time(&scanner), scanner.skip(" "),
            let year = scanner.number(4), scanner.isAtEnd
        else { return nil }
        return civil(year, month, day, time)
    }

    private static func time(_ scanner: inout DateScanner) -> (Int, Int, Int)? {
        guard let hour = scanner.number(2), scanner.skip(":"), let minute = scanner.number(2),
            scanner.skip(":"), let second = scanner.number(2)
        else { return nil }
        return (hour, minute, second)
    }

    private static func civil(_ year: Int, _ month: Int, _ day: Int, _ time: (Int, Int, Int))
        -> WallTime?
    {
        CivilTime(
            year: year, month: month + 1, day: day, hour: time.0, minute: time.1, second: time.2)?
            .wallTime
    }
}

/// Dates in S3's documents (ISO 8601) and in signatures (its basic form).
package enum ISODate {
    /// `2009-10-12T17:50:30.000Z`: the fraction is always zero, so that a listing tells the same
    /// time as `Last-Modified`. Clients that synchronize compare the two.
    package static func format(_ time: WallTime) -> String { format(time, fraction: 0) }

    /// `2026-11-24T00:05:17.042Z`
    package static func formatPrecise(_ time: WallTime) -> String {
        format(time, fraction: Int(time.milliseconds % 1000 + 1000) % 1000)
    }

    @inline(__always)
    private static func format(_ time: WallTime, fraction: Int) -> String {
        let civil = CivilTime(time)
        return DateText.make(count: 24) { text in
            text.append(civil.year, digits: 4)
            text.append("-")
            text.append(civil.month, digits: 2)
            text.append("-")
            text.append(civil.day, digits: 2)
            text.append("T")
            text.append(civil.hour, digits: 2)
            text.append(":")
            text.append(civil.minute, digits: 2)
            text.append(":")
            text.append(civil.second, digits: 2)
            text.append(".")
            text.append(fraction, digits: 3)
            text.append("Z")
        }
    }

    /// `20130524T000000Z`
    package static func formatBasic(_ time: WallTime) -> String {
        let civil = CivilTime(time)
        return DateText.make(count: 16) { text in
            text.append(civil.year, digits: 4)
            text.append(civil.month, digits: 2)
            text.append(civil.day, digits: 2)
            text.append("T")
            text.append(civil.hour, digits: 2)
            text.append(civil.minute, digits: 2)
            text.append(civil.second, digits: 2)
            text.append("Z")
        }
    }

    package static func parseBasic(_ text: String) -> WallTime? {
        text.withBytes { bytes in
            guard bytes.count == 16, bytes[8] == UInt8(ascii: "T"), bytes[15] == UInt8(ascii: "Z")
            else { return nil }
            func number(_ range: Range<Int>) -> Int? {
                var value = 0
                for byte in bytes[range] {
                    guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") else { return nil }
                    value = value * 10 + Int(byte - UInt8(ascii: "0"))
                }
                return value
            }
            guard let year = number(0..<4), let month = number(4..<6), let day = number(6..<8),
                let hour = number(9..<11), let minute = number(11..<13),
                let second = number(13..<15)
            else { return nil }
            return CivilTime(
                year: year, month: month, day: day, hour: hour, minute: minute, second: second)?
                .wallTime
        }
    }
}

/// Text of a known size, written digit by digit.
private struct DateText {
    private let bytes: UnsafeMutableBufferPointer<UInt8>
    private var count = 0

    static func make(count: Int, _ write: (inout DateText) -> Void) -> String {
        String(unsafeUninitializedCapacity: count) { bytes in
            var text = DateText(bytes: bytes)
            write(&text)
            return text.count
        }
    }

    private init(bytes: UnsafeMutableBufferPointer<UInt8>) { self.bytes = bytes }

    @inline(__always)
    mutating func append(_ text: String) {
        precondition(count + text.utf8.count <= bytes.count)
        for byte in text.utf8 {
            bytes[count] = byte
            count += 1
        }
    }

    /// The last `digits` digits of a number that is not negative.
    @inline(__always)
    mutating func append(_ number: Int, digits: Int) {
        precondition(count + digits <= bytes.count)
        var rest = number.magnitude
        for index in (count..<count + digits).reversed() {
            bytes[index] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        count += digits
    }
}
