/// Protects one version of an object until it is turned off, whatever the retention.
package enum LegalHold: String, Sendable {
    case on = "ON"
    case off = "OFF"

    /// - Throws: `MalformedXML`.
    package init(document: [UInt8]) throws(S3Error) {
        let root = try XMLElement(
            settings: document, root: "LegalHold", bytesMax: ObjectLockConfiguration.bytesMax)
        try root.expect(leaves: ["Status"])
        guard let status = Self(rawValue: root.child("Status")?.trimmedText ?? "") else {
            throw S3Error(.malformedXML, "Status must be ON or OFF.")
        }
        self = status
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot("LegalHold")
        xml.element("Status", rawValue)
        xml.close("LegalHold")
        return xml.bytes
    }
}
