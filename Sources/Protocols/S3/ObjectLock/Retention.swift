import Core

package enum RetentionMode: String, Sendable {
    /// A caller with `s3:BypassGovernanceRetention` may lift it.
    case governance = "GOVERNANCE"
    /// No caller may shorten it.
    case compliance = "COMPLIANCE"

    /// The `Mode` inside `parent`.
    init(in parent: XMLElement) throws(S3Error) {
        guard let mode = Self(rawValue: parent.child("Mode")?.trimmedText ?? "") else {
            throw S3Error(.malformedXML, "Mode must be GOVERNANCE or COMPLIANCE.")
        }
        self = mode
    }
}

/// Protects one version of an object until a date. The catalogue enforces it.
package struct Retention: Equatable, Sendable {
    package var mode: RetentionMode
    package var until: WallTime

    private static let dayMilliseconds: Int64 = 86_400_000
    /// 9999-12-31T23:59:59.999Z: a later date has no four-digit year.
    private static let millisecondsMax: Int64 = 253_402_300_799_999

    package init(mode: RetentionMode, until: WallTime) {
        self.mode = mode
        self.until = until
    }

    /// A retention that a client asks for.
    ///
    /// - Parameter argument: The name under which the date was sent.
    init(mode: RetentionMode, until: WallTime, now: WallTime, argument: String) throws(S3Error) {
        self.init(mode: mode, until: until)
        guard until > now else {
            throw .invalidArgument(
                argument, untilText, "The retain until date must be in the future!")
        }
    }

    /// - Returns: `nil` for an empty document, which asks to remove the retention.
    /// - Throws: `MalformedXML`; `InvalidArgument` for a date that has passed.
    package static func parse(document: [UInt8], now: WallTime) throws(S3Error) -> Retention? {
        let root = try XMLElement(
            settings: document, root: "Retention", bytesMax: ObjectLockConfiguration.bytesMax)
        try root.expect(leaves: ["Mode", "RetainUntilDate"])
        if root.children.isEmpty && root.trimmedText.isEmpty { return nil }
        let mode = try RetentionMode(in: root)
        guard let until = date(root.child("RetainUntilDate")?.trimmedText ?? "") else {
            throw S3Error(.malformedXML, "RetainUntilDate must be a time in ISO 8601 format.")
        }
        return try Retention(mode: mode, until: until, now: now, argument: "RetainUntilDate")
    }

    /// A date with a time and a zone. Milliseconds are kept, so that a client reads back the date
    /// that it set.
    static func date(_ text: String) -> WallTime? {
        guard let time = ISODate.parseWithMilliseconds(text),
            text.utf8.contains(where: { "Tt".utf8.contains($0) })
        else { return nil }
        return time.milliseconds <= millisecondsMax ? time : nil
    }

    /// `2030-01-31T12:00:00.250Z`
    package var untilText: String { ISODate.formatPrecise(until) }

    /// For `s3:object-lock-remaining-retention-days`. A day that has begun counts, so that a
    /// policy's maximum cannot be exceeded by hours.
    package func remainingDays(at now: WallTime) -> Int {
        let rest = max(0, until.milliseconds - now.milliseconds)
        return Int((rest + Self.dayMilliseconds - 1) / Self.dayMilliseconds)
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot("Retention")
        xml.element("Mode", mode.rawValue)
        xml.element("RetainUntilDate", untilText)
        xml.close("Retention")
        return xml.bytes
    }
}
