import Core

/// The lock that a PutObject, a form, a CopyObject or a CreateMultipartUpload asks for.
package struct ObjectLockHeaders: Equatable, Sendable {
    package var retention: Retention?
    package var legalHold: LegalHold?

    package static let modeName = "x-amz-object-lock-mode"
    package static let dateName = "x-amz-object-lock-retain-until-date"
    package static let legalHoldName = "x-amz-object-lock-legal-hold"
    package static let names: Set<String> = [modeName, dateName, legalHoldName]

    package init(retention: Retention? = nil, legalHold: LegalHold? = nil) {
        self.retention = retention
        self.legalHold = legalHold
    }

    /// - Throws: `InvalidArgument`.
    package init(_ headers: S3Headers, now: WallTime) throws(S3Error) {
        retention = try Self.retention(headers, now: now)
        guard let text = try headers.single(Self.legalHoldName) else { return }
        guard let status = LegalHold(rawValue: text) else {
            throw .invalidArgument(
                Self.legalHoldName, text, "Legal Hold must be either of 'ON' or 'OFF'")
        }
        legalHold = status
    }

    package var isEmpty: Bool { retention == nil && legalHold == nil }

    private static func retention(_ headers: S3Headers, now: WallTime) throws(S3Error) -> Retention?
    {
        let modeText = try headers.single(modeName)
        let dateText = try headers.single(dateName)
        if modeText == nil && dateText == nil { return nil }
        guard let modeText, let dateText else {
            throw .invalidArgument(
                modeText == nil ? modeName : dateName, "",
                "\(dateName) and \(modeName) must both be supplied")
        }
        guard let mode = RetentionMode(rawValue: modeText) else {
            throw .invalidArgument(modeName, modeText, "Unknown wormMode directive.")
        }
        guard let until = Retention.date(dateText) else {
            throw .invalidArgument(
                dateName, dateText, "The retain until date must be provided in ISO 8601 format")
        }
        return try Retention(mode: mode, until: until, now: now, argument: dateName)
    }

    /// Whether a request asks to lift a governance retention. That needs a permission too.
    package static func bypassesGovernance(_ headers: S3Headers) throws(S3Error) -> Bool {
        try flag("x-amz-bypass-governance-retention", in: headers)
    }

    /// Whether a CreateBucket asks for object lock.
    package static func enablesLock(_ headers: S3Headers) throws(S3Error) -> Bool {
        try flag("x-amz-bucket-object-lock-enabled", in: headers)
    }

    private static func flag(_ name: String, in headers: S3Headers) throws(S3Error) -> Bool {
        guard let text = try headers.single(name) else { return false }
        guard let value = Bool(text.lowercased()) else {
            throw .invalidArgument(name, text, "\(name) must be true or false.")
        }
        return value
    }
}
