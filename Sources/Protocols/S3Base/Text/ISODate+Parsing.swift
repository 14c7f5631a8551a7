import Core

extension ISODate {
    /// ``parseWithMilliseconds(_:)`` without the fraction of a second.
    package static func parse(_ text: String) -> WallTime? {
        read(text).map { WallTime(milliseconds: $0.seconds * 1000) }
    }

    /// ISO 8601: `2030-01`, `2030-01-31`, or that with `T12:00`, optional seconds and fraction, and
    /// a zone: `Z`, `+01:00`, `+0100` or `+01`. The basic format, `20300131T120000Z`, needs its
    /// time, because a policy reads a bare number as seconds since 1970.
    package static func parseWithMilliseconds(_ text: String) -> WallTime? {
        read(text).map { WallTime(milliseconds: $0.seconds * 1000 + Int64($0.milliseconds)) }
    }

    private static func read(_ text: String) -> (seconds: Int64, milliseconds: Int)? {
        var scanner = DateScanner(text)
        guard let year = scanner.number(4) else { return nil }
        let isExtended = scanner.skip("-")
        let (dash, colon) = isExtended ? ("-", ":") : ("", "")
        guard let month = scanner.number(2),
            let day = scanner.isAtEnd ? 1 : scanner.twoDigits(after: dash)
        else { return nil }
        var (hour, minute, second, milliseconds, offset) = (0, 0, 0, 0, 0)
        if !isExtended || !scanner.isAtEnd {
            guard scanner.one(of: ["T", "t"]) != nil, let hours = scanner.number(2),
                let minutes = scanner.twoDigits(after: colon)
            else { return nil }
            (hour, minute) = (hours, minutes)
            if let seconds = scanner.twoDigits(after: colon) {
                guard let fraction = scanner.milliseconds() else { return nil }
                (second, milliseconds) = (seconds, fraction)
            }
            guard let zone = scanner.offsetSeconds() else { return nil }
            offset = zone
        }
        guard scanner.isAtEnd,
            let time = CivilTime(
                year: year, month: month, day: day, hour: hour, minute: minute, second: second)
        else { return nil }
        return (time.secondsSince1970 - Int64(offset), milliseconds)
    }
}

extension DateScanner {
    /// Consumes nothing unless both the separator and the digits are there.
    fileprivate mutating func twoDigits(after separator: String) -> Int? {
        var ahead = self
        guard ahead.skip(separator), let value = ahead.number(2) else { return nil }
        self = ahead
        return value
    }

    /// 0 if no fraction follows; `nil` for one without digits.
    fileprivate mutating func milliseconds() -> Int? {
        guard one(of: [".", ","]) != nil else { return 0 }
        guard let tenths = number(1) else { return nil }
        let hundredths = number(1) ?? 0
        let thousandths = number(1) ?? 0
        skipDigits()
        return tenths * 100 + hundredths * 10 + thousandths
    }

    fileprivate mutating func offsetSeconds() -> Int? {
        if one(of: ["Z", "z"]) != nil { return 0 }
        guard let sign = one(of: ["+", "-"]), let hours = number(2), hours < 24 else { return nil }
        let minutes = twoDigits(after: ":") ?? number(2) ?? 0
        guard minutes < 60 else { return nil }
        let seconds = hours * 3600 + minutes * 60
        return sign == 0 ? seconds : -seconds
    }
}
