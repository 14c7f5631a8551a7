/// The retention of each new version whose request names none.
package struct DefaultRetention: Equatable, Sendable {
    package enum Period: Equatable, Sendable {
        case days(Int)
        case years(Int)
    }

    package static let daysMax = 36_500
    package static let yearsMax = 100

    package var mode: RetentionMode
    package var period: Period

    package init(mode: RetentionMode, period: Period) {
        self.mode = mode
        self.period = period
    }

    fileprivate init(_ element: XMLElement) throws(S3Error) {
        try element.expect(leaves: ["Mode", "Days", "Years"])
        mode = try RetentionMode(in: element)
        switch (element.child("Days"), element.child("Years")) {
        case (let days?, nil): period = .days(try Self.count(days, max: Self.daysMax))
        case (nil, let years?): period = .years(try Self.count(years, max: Self.yearsMax))
        default: throw S3Error(.malformedXML, "DefaultRetention needs either Days or Years.")
        }
    }

    private static func count(_ element: XMLElement, max: Int) throws(S3Error) -> Int {
        guard let count = Int(element.trimmedText) else {
            throw S3Error(.malformedXML, "\(element.name) must be an integer.")
        }
        guard (1...max).contains(count) else {
            throw S3Error(
                .invalidRetentionPeriod,
                "The default retention's \(element.name) must be between 1 and \(max).")
        }
        return count
    }
}

/// The settings of a bucket with object lock. No document turns object lock off.
package struct ObjectLockConfiguration: Equatable, Sendable {
    /// Also of a `Retention` and a `LegalHold` document.
    package static let bytesMax = 4 << 10

    package var defaultRetention: DefaultRetention?

    package init(defaultRetention: DefaultRetention?) { self.defaultRetention = defaultRetention }

    /// - Throws: `MalformedXML`, `InvalidRetentionPeriod`.
    package init(document: [UInt8]) throws(S3Error) {
        let root = try XMLElement(
            settings: document, root: "ObjectLockConfiguration", bytesMax: Self.bytesMax)
        try root.expect(single: ["ObjectLockEnabled", "Rule"])
        guard let status = root.child("ObjectLockEnabled"), status.trimmedText == "Enabled" else {
            throw S3Error(.malformedXML, "ObjectLockEnabled must be Enabled.")
        }
        try status.expect()
        guard let rule = root.child("Rule") else { return }
        try rule.expect(single: ["DefaultRetention"])
        guard let retention = rule.child("DefaultRetention") else {
            throw S3Error(.malformedXML, "Rule has no DefaultRetention.")
        }
        defaultRetention = try DefaultRetention(retention)
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot("ObjectLockConfiguration")
        xml.element("ObjectLockEnabled", "Enabled")
        if let defaultRetention {
            xml.open("Rule")
            xml.open("DefaultRetention")
            xml.element("Mode", defaultRetention.mode.rawValue)
            switch defaultRetention.period {
            case .days(let days): xml.element("Days", days)
            case .years(let years): xml.element("Years", years)
            }
            xml.close("DefaultRetention")
            xml.close("Rule")
        }
        xml.close("ObjectLockConfiguration")
        return xml.bytes
    }
}
