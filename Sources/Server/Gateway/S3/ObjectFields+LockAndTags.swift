import Access
import HTTPTypes
import ObjectStore
import S3

extension ObjectFields {
    /// For GET and HEAD. As in S3, each header needs the permission to read its sub-resource.
    static func addLockAndTags(of info: ObjectInfo, grant: AccessGrant, to fields: inout HTTPFields)
    {
        if let retention = info.retention.map(Retention.init), grant.alsoAllows(.getObjectRetention)
        {
            fields.append(HTTPField(name: .lockMode, value: retention.mode.rawValue))
            fields.append(HTTPField(name: .retainUntilDate, value: retention.untilText))
        }
        if let isOn = info.legalHold, grant.alsoAllows(.getObjectLegalHold) {
            fields.append(HTTPField(name: .legalHold, value: (isOn ? LegalHold.on : .off).rawValue))
        }
        if info.tagCount > 0, grant.alsoAllows(.getObjectTagging) {
            fields.append(HTTPField(name: .taggingCount, value: "\(info.tagCount)"))
        }
    }
}
