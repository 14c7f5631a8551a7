import Core
import Messages
import S3

/// One `Rule` of a replication configuration.
struct ReplicationRule: Equatable, Sendable {
    let id: String
    let isEnabled: Bool
    /// It has a `Filter`, as in the second version of the schema.
    let hasFilter: Bool
    private(set) var priority = 0
    private(set) var prefix = ""
    private(set) var tags = TagSet.empty
    let destination: DestinationName
    /// The destination as it was written.
    let arn: String
    private(set) var options = DestinationOptions()
    let includesExisting: Bool
    let includesMarkers: Bool
    let includesDeletes: Bool
    let includesReplicaEdits: Bool

    init(_ rule: XMLElement, role: String, newID: () -> String) throws(S3Error) {
        try rule.expect(single: [
            "ID", "Priority", "Prefix", "Filter", "Status", "SourceSelectionCriteria",
            "Destination",
            "ExistingObjectReplication", "DeleteMarkerReplication", "DeleteReplication",
        ])
        id = try rule.leaf("ID") ?? newID()
        guard id.utf8.count <= ChangeLogLimits.ruleIDBytesMax else {
            throw .invalidArgument(
                "ID", id, "A rule's ID has at most \(ChangeLogLimits.ruleIDBytesMax) bytes.")
        }
        guard let status = try rule.status(), let place = rule.child("Destination"),
            let arn = try place.leaf("Bucket")
        else {
            throw S3Error(.malformedXML, "A Rule needs a Status and a Destination with a Bucket.")
        }
        isEnabled = status
        self.arn = arn
        hasFilter = rule.child("Filter") != nil
        var isMirror = false
        destination = try DestinationName(arn: arn, role: role, isMirror: &isMirror)
        let criteria = rule.child("SourceSelectionCriteria")
        try criteria?.expect(single: ["SseKmsEncryptedObjects", "ReplicaModifications"])
        includesReplicaEdits = try criteria?.toggle("ReplicaModifications") ?? false
        includesExisting = try rule.toggle("ExistingObjectReplication") ?? false
        includesDeletes = try rule.toggle("DeleteReplication") ?? isMirror
        // The first version of the schema always replicates them.
        let markers = try rule.toggle("DeleteMarkerReplication")
        guard markers != nil || !hasFilter else {
            throw S3Error(.invalidRequest, "A rule with a Filter needs DeleteMarkerReplication.")
        }
        includesMarkers = markers ?? true
        guard includesDeletes || !isMirror else {
            throw S3Error(.invalidRequest, "A mirror cannot have DeleteReplication disabled.")
        }
        try readOptions(place, includesKMS: criteria?.toggle("SseKmsEncryptedObjects") ?? false)
        try readSelection(rule)
    }

    private mutating func readSelection(_ rule: XMLElement) throws(S3Error) {
        if let text = try rule.leaf("Priority") {
            guard let number = Int32(text), number >= 0 else {
                throw .invalidArgument(
                    "Priority", text, "Priority must be between 0 and \(Int32.max).")
            }
            priority = Int(number)
        }
        prefix = try rule.leaf("Prefix") ?? ""
        if let filter = rule.child("Filter") {
            try filter.expect(single: ["Prefix", "Tag", "And"])
            // MinIO's clients send the unused elements empty.
            let used = filter.children.filter { !$0.isUnused }
            guard prefix.isEmpty, used.count <= 1, filter.trimmedText.isEmpty else {
                throw S3Error(
                    .malformedXML,
                    "A Rule has a Prefix or a Filter, and a Filter has one Prefix, Tag or And.")
            }
            let and = used.first { $0.name == "And" }
            try and?.expect(single: ["Prefix"], repeated: ["Tag"])
            try readConditions(and ?? filter)
        }
        guard prefix.utf8.count <= Limits.objectKeyBytesMax else {
            throw .invalidArgument("Prefix", prefix, "The prefix is longer than any key.")
        }
        guard tags.isEmpty || !(includesMarkers || includesDeletes) else {
            throw S3Error(
                .invalidRequest,
                "A rule that filters by tags cannot replicate delete markers or deletions.")
        }
    }

    private mutating func readConditions(_ parent: XMLElement) throws(S3Error) {
        guard parent.trimmedText.isEmpty else { throw XMLReader.malformed }
        prefix = try parent.leaf("Prefix") ?? ""
        var list: [TagSet.Tag] = []
        for tag in parent.children where tag.name == "Tag" && !tag.isUnused {
            try tag.expect(leaves: ["Key", "Value"])
            list.append(.init(key: tag.text(of: "Key") ?? "", value: tag.text(of: "Value") ?? ""))
        }
        tags = try TagSet(list, of: .object)
    }

    private mutating func readOptions(_ place: XMLElement, includesKMS: Bool) throws(S3Error) {
        let unsupported = ["Account", "AccessControlTranslation", "Metrics", "ReplicationTime"]
        try place.expect(
            single: ["Bucket", "StorageClass", "EncryptionConfiguration"] + unsupported)
        for child in place.children where unsupported.contains(child.name) && !child.isUnused {
            guard try child.status() == false else {
                throw S3Error(.notImplemented, "A Destination's \(child.name) is not supported.")
            }
        }
        let encryption = place.child("EncryptionConfiguration")
        try encryption?.expect(leaves: ["ReplicaKmsKeyID"])
        options.kmsKeyID = try encryption?.headerValue("ReplicaKmsKeyID", bytesMax: 1024)
        guard includesKMS == (options.kmsKeyID != nil) else {
            throw S3Error(
                .invalidRequest,
                "ReplicaKmsKeyID is required if, and only if, SseKmsEncryptedObjects is Enabled."
            )
        }
        let storageClass = try place.headerValue("StorageClass", bytesMax: 64)
        if storageClass == StorageClass.standard.rawValue {
            options.isStandard = true
        } else {
            options.storageClass = storageClass
        }
    }
}

extension XMLElement {
    /// - Returns: `nil` for a child that is absent or empty.
    func leaf(_ name: String) throws(S3Error) -> String? {
        try child(name)?.expect()
        return text(of: name).flatMap { $0.isEmpty ? nil : $0 }
    }

    fileprivate var isUnused: Bool { children.isEmpty && text.isEmpty }

    fileprivate func status() throws(S3Error) -> Bool? {
        switch try leaf("Status") {
        case nil: return nil
        case "Enabled": return true
        case "Disabled": return false
        default: throw S3Error(.malformedXML, "The Status of \(name) must be Enabled or Disabled.")
        }
    }

    /// The state of a child that holds only a `Status`.
    fileprivate func toggle(_ name: String) throws(S3Error) -> Bool? {
        guard let element = child(name) else { return nil }
        try element.expect(leaves: ["Status"])
        guard element.trimmedText.isEmpty else {
            throw S3Error(.malformedXML, "\(name) needs a Status.")
        }
        return try element.status()
    }

    fileprivate func headerValue(_ name: String, bytesMax: Int) throws(S3Error) -> String? {
        guard let text = try leaf(name) else { return nil }
        guard text.utf8.count <= bytesMax, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else {
            throw .invalidArgument(
                name, text, "\(name) must be at most \(bytesMax) visible ASCII characters.")
        }
        return text
    }
}
