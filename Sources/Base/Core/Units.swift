/// Sizes as operators write them: `8KiB`, `100 GB`, `1.5TB`, `100G`, `100Gi`, `512`.
package enum ByteSize {
    /// As in Kubernetes: `G` and `GB` are decimal, `Gi` and `GiB` binary.
    private static let prefixes: [String: UInt64] = [
        "": 1, "k": 1000, "m": 1_000_000, "g": 1_000_000_000, "t": 1_000_000_000_000,
        "p": 1_000_000_000_000_000,
        "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40, "pi": 1 << 50,
    ]

    /// - Returns: Bytes, rounded down; `nil` for anything but a number and a known unit, for a
    ///   fraction without a prefix, and for more than fits `Int`.
    package static func parse(_ text: String) -> Int? {
        var rest = text.filter { !$0.isWhitespace }.lowercased()[...]
        guard let number = DecimalNumber(takingFrom: &rest) else { return nil }
        if rest.last == "b" { rest.removeLast() }
        guard let unit = prefixes[String(rest)], unit > 1 || number.isWhole else { return nil }
        return number.times(unit).flatMap { Int(exactly: $0) }
    }

    /// The largest binary unit with at most one decimal: `1.5 GiB`.
    package static func format(_ bytes: Int) -> String {
        let names = ["TiB", "GiB", "MiB", "KiB"]
        for (index, name) in names.enumerated() {
            let unit = 1 << (40 - index * 10)
            if bytes >= unit {
                let tenths = bytes / unit * 10 + min(9, bytes % unit / (unit / 10))
                return tenths % 10 == 0 || tenths >= 1000
                    ? "\(tenths / 10) \(name)" : "\(tenths / 10).\(tenths % 10) \(name)"
            }
        }
        return "\(bytes) B"
    }
}

/// Durations as operators write them: `10m`, `500ms`, `1h30m`, `1.5h`, `90 minutes`.
package enum DurationText {
    private static let units: [(names: [String], milliseconds: UInt64)] = [
        (["w", "week", "weeks"], 7 * 86_400_000),
        (["d", "day", "days"], 86_400_000),
        (["h", "hr", "hrs", "hour", "hours"], 3_600_000),
        (["m", "min", "mins", "minute", "minutes"], 60_000),
        (["s", "sec", "secs", "second", "seconds"], 1000),
        (["ms", "msec", "millisecond", "milliseconds"], 1),
    ]
    private static let millisecondsMax: UInt64 = 1_000_000_000 * 86_400_000

    /// - Returns: The duration, rounded down to milliseconds; `nil` for anything but `0` or numbers
    ///   with units in descending order.
    package static func parse(_ text: String) -> Duration? {
        var rest = text.drop(while: \.isWhitespace)
        if rest.first == "0", rest.dropFirst().allSatisfy(\.isWhitespace) { return .zero }
        var remainingUnits = units[...]
        var total: UInt64 = 0
        repeat {
            guard let number = DecimalNumber(takingFrom: &rest) else { return nil }
            rest = rest.drop(while: \.isWhitespace)
            let name = rest.prefix(while: \.isLetter)
            rest = rest.dropFirst(name.count).drop(while: \.isWhitespace)
            // `M` is a month for systemd and a minute elsewhere; only hours before it decide.
            if name == "M", remainingUnits.first?.milliseconds != 60_000 { return nil }
            let unit = remainingUnits.firstIndex { $0.names.contains(name.lowercased()) }
            guard let unit, let part = number.times(units[unit].milliseconds),
                part <= millisecondsMax - total
            else { return nil }
            total += part
            remainingUnits = units[(unit + 1)...]
        } while !rest.isEmpty
        return .milliseconds(total)
    }

    package static func format(_ duration: Duration) -> String {
        let (seconds, attoseconds) = duration.components
        if attoseconds != 0 {
            return "\(seconds * 1000 + attoseconds / 1_000_000_000_000_000)ms"
        }
        for (unit, size) in [("d", Int64(86400)), ("h", 3600), ("m", 60)]
        where seconds >= size && seconds % size == 0 {
            return "\(seconds / size)\(unit)"
        }
        return "\(seconds)s"
    }
}

/// A non-negative decimal number, held exactly: `100`, `1.5`, `.5`.
private struct DecimalNumber {
    /// The digits without the point.
    private let digits: UInt64
    /// The power of ten by which ``digits`` is divided.
    private let scale: UInt64

    var isWhole: Bool { digits % scale == 0 }

    /// Removes the number from the start of `text`.
    init?(takingFrom text: inout Substring) {
        let number = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
        text = text.dropFirst(number.count)
        let parts = number.split(separator: ".", omittingEmptySubsequences: false)
        let decimals = parts.count == 2 ? parts[1].count : 0
        guard parts.count == 1 || (1...18).contains(decimals), let digits = UInt64(parts.joined())
        else { return nil }
        self.digits = digits
        scale = (0..<decimals).reduce(1) { power, _ in power * 10 }
    }

    /// - Returns: The product, rounded down; `nil` on overflow.
    func times(_ unit: UInt64) -> UInt64? {
        let product = digits.multipliedFullWidth(by: unit)
        return product.high < scale ? scale.dividingFullWidth(product).quotient : nil
    }
}
