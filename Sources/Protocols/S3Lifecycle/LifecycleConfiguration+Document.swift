import S3Base

/// The document of GetBucketLifecycleConfiguration, which is also the stored form.
extension LifecycleConfiguration {
    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(Self.root)
        for rule in rules {
            xml.open("Rule")
            xml.element("ID", rule.id)
            rule.filter.write(to: &xml)
            xml.element("Status", rule.isEnabled ? "Enabled" : "Disabled")
            rule.writeActions(to: &xml)
            xml.close("Rule")
        }
        xml.close(Self.root)
        return xml.bytes
    }
}

extension LifecycleRule {
    fileprivate func writeActions(to xml: inout XMLWriter) {
        if let expiration {
            xml.open("Expiration")
            switch expiration {
            case .days(let days): xml.element("Days", days)
            case .date(let date): xml.element("Date", ISODate.format(date))
            case .deleteMarker(let isOn): xml.element("ExpiredObjectDeleteMarker", isOn)
            }
            if namesDeleteMarker { xml.element("ExpiredObjectDeleteMarker", false) }
            xml.close("Expiration")
        }
        if let noncurrent {
            xml.open("NoncurrentVersionExpiration")
            if let days = noncurrent.days { xml.element("NoncurrentDays", days) }
            if let kept = noncurrent.newerVersions { xml.element("NewerNoncurrentVersions", kept) }
            xml.close("NoncurrentVersionExpiration")
        }
        if let abortDays {
            xml.open("AbortIncompleteMultipartUpload")
            xml.element("DaysAfterInitiation", abortDays)
            xml.close("AbortIncompleteMultipartUpload")
        }
    }
}

extension LifecycleFilter {
    fileprivate func write(to xml: inout XMLWriter) {
        if form == .absent { return }
        if form != .legacy { xml.open("Filter") }
        if hasOuterPrefix { xml.element("Prefix", "") }
        if form == .and { xml.open("And") }
        if let writtenPrefix { xml.element("Prefix", utf8: writtenPrefix) }
        for tag in tags {
            xml.open("Tag")
            xml.element("Key", tag.key)
            xml.element("Value", tag.value)
            xml.close("Tag")
        }
        if let sizeAbove { xml.element("ObjectSizeGreaterThan", Int(sizeAbove)) }
        if let sizeBelow { xml.element("ObjectSizeLessThan", Int(sizeBelow)) }
        if form == .and { xml.close("And") }
        if form != .legacy { xml.close("Filter") }
    }
}
