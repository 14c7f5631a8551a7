import Core
import S3Base

/// The document of PutBucketLifecycleConfiguration.
extension LifecycleConfiguration {
    static let root = "LifecycleConfiguration"

    /// - Parameter newID: For a rule that has none; by default its position.
    /// - Throws: `MalformedXML`, `InvalidArgument`, `InvalidRequest` or `InvalidTag`, with the
    ///   reason; `NotImplemented` for transitions.
    package init(
        document: [UInt8], isLenient: Bool = false, newID: (Int) -> String = { "rule-\($0 + 1)" }
    ) throws(S3Error) {
        let bounds = XMLReader.Bounds(bytesMax: Self.bytesMax, elementsMax: Self.bytesMax / 8)
        var root = try XMLReader.read(document, within: bounds)
        if isLenient { root = root.withoutUnsetElements }
        // The second name is that of the SDKs' type, which some of them send.
        guard root.isRoot(Self.root) else {
            throw S3Error(.malformedXML, "Expected a \(Self.root) document.")
        }
        try root.expect(repeated: ["Rule"])
        guard (1...Self.rulesMax).contains(root.children.count) else {
            throw S3Error(
                .malformedXML,
                "A lifecycle configuration has 1 to \(Self.rulesMax) rules, "
                    + "not \(root.children.count).")
        }
        var rules: [LifecycleRule] = []
        var ids: Set<[UInt8]> = []
        for element in root.children {
            var rule = try LifecycleRule(element)
            if rule.id.isEmpty { rule.id = newID(rules.count) }
            guard ids.insert(Array(rule.id.utf8)).inserted else {
                throw .invalidArgument(
                    "ID", rule.id, "Rule ID must be unique. Found same ID for more than one rule")
            }
            rules.append(rule)
        }
        self.rules = rules
    }
}

extension LifecycleRule {
    private static let transitions = ["Transition", "NoncurrentVersionTransition"]

    fileprivate init(_ element: XMLElement) throws(S3Error) {
        try element.expect(
            single: [
                "ID", "Status", "Prefix", "Filter", "Expiration", "NoncurrentVersionExpiration",
                "AbortIncompleteMultipartUpload",
            ], repeated: Self.transitions)
        id = try element.leaf("ID")?.text ?? ""
        guard id.unicodeScalars.count <= LifecycleConfiguration.idCharactersMax else {
            throw .invalidArgument("ID", id, "ID length should not exceed allowed limit of 255")
        }
        switch try element.leaf("Status")?.trimmedText {
        case "Enabled": isEnabled = true
        case "Disabled": isEnabled = false
        default: throw S3Error(.malformedXML, "A rule's Status must be Enabled or Disabled.")
        }
        filter = try LifecycleFilter(rule: element)
        if let child = element.child("Expiration") {
            expiration = try Expiration(child)
            namesDeleteMarker = child.children.count > 1
        }
        if let child = element.child("NoncurrentVersionExpiration") {
            noncurrent = try NoncurrentExpiration(child)
        }
        if let child = element.child("AbortIncompleteMultipartUpload") {
            try child.expect(leaves: ["DaysAfterInitiation"])
            guard let days = try child.positive("DaysAfterInitiation") else {
                throw S3Error(.malformedXML, "\(child.name) needs DaysAfterInitiation.")
            }
            abortDays = days
        }
        for child in element.children where Self.transitions.contains(child.name) {
            _ = try child.midnight("Date")
            throw S3Error(
                .notImplemented,
                "Lifecycle transitions are not supported: all storage classes are stored alike. "
                    + "Remove \(child.name) from the rule.")
        }
        try checkCombinations()
    }

    private func checkCombinations() throws(S3Error) {
        guard expiration != nil || noncurrent != nil || abortDays != nil else {
            throw S3Error(.invalidRequest, "At least one action needs to be specified in a rule")
        }
        if filter.form == .legacy, noncurrent?.newerVersions != nil {
            throw S3Error(
                .invalidRequest,
                "NewerNoncurrentVersions can only be used in a rule with a Filter element.")
        }
        guard !filter.tags.isEmpty || filter.hasSize else { return }
        let condition = filter.tags.isEmpty ? "Object Size" : "Tags"
        if abortDays != nil {
            throw S3Error(
                .invalidRequest,
                "AbortIncompleteMultipartUpload cannot be specified with \(condition).")
        }
        if expiration == .deleteMarker(true) {
            throw S3Error(
                .invalidRequest, "ExpiredObjectDeleteMarker cannot be specified with \(condition).")
        }
    }
}

extension LifecycleRule.Expiration {
    fileprivate init(_ element: XMLElement) throws(S3Error) {
        let marker = "ExpiredObjectDeleteMarker"
        try element.expect(leaves: ["Days", "Date", marker])
        var choices: [Self] = []
        if let days = try element.positive("Days") { choices.append(.days(days)) }
        if let date = try element.midnight("Date") { choices.append(.date(date)) }
        if let text = element.child(marker)?.trimmedText {
            guard let isOn = Bool(text) else {
                throw S3Error(.malformedXML, "\(marker) must be true or false.")
            }
            // Some tools always send `false`.
            if isOn || choices.isEmpty { choices.append(.deleteMarker(isOn)) }
        }
        guard choices.count == 1 else {
            throw S3Error(
                .malformedXML, "Expiration needs exactly one of Days, Date and \(marker).")
        }
        self = choices[0]
    }
}

extension LifecycleRule.NoncurrentExpiration {
    fileprivate init(_ element: XMLElement) throws(S3Error) {
        let newer = "NewerNoncurrentVersions"
        try element.expect(leaves: ["NoncurrentDays", newer])
        days = try element.positive("NoncurrentDays")
        newerVersions = try element.positive(newer)
        guard days != nil || newerVersions != nil else {
            throw S3Error(.malformedXML, "\(element.name) needs NoncurrentDays or \(newer).")
        }
        let most = LifecycleConfiguration.newerVersionsMax
        if let newerVersions, newerVersions > most {
            throw .invalidArgument(newer, "\(newerVersions)", "'\(newer)' must be at most \(most)")
        }
    }
}

extension LifecycleFilter {
    private static let above = "ObjectSizeGreaterThan"
    private static let below = "ObjectSizeLessThan"

    fileprivate init(rule: XMLElement) throws(S3Error) {
        switch (rule.child("Filter"), rule.child("Prefix")) {
        case (nil, nil):
            // A prefix that lost its element must not select all objects.
            guard rule.trimmedText.isEmpty else {
                throw S3Error(.malformedXML, "A Rule must hold elements, and no text.")
            }
            form = .absent
        case (nil, .some):
            form = .legacy
            try readPrefix(in: rule)
        case (let filter?, nil):
            try filter.expect(single: ["Prefix", "Tag", Self.above, Self.below, "And"])
            // An empty prefix is no condition, and some tools always send one.
            let conditions = filter.children.filter {
                $0.name != "Prefix" || !$0.text.isEmpty || !$0.children.isEmpty
            }
            guard conditions.count <= 1, filter.trimmedText.isEmpty else {
                throw S3Error(.malformedXML, "A Filter has one condition. Combine several in And.")
            }
            guard let and = filter.child("And") else {
                try readConditions(in: filter)
                return
            }
            try and.expect(single: ["Prefix", Self.above, Self.below], repeated: ["Tag"])
            guard !and.children.isEmpty, and.trimmedText.isEmpty else {
                throw S3Error(.malformedXML, "And must hold conditions, and nothing else.")
            }
            form = .and
            hasOuterPrefix = filter.child("Prefix") != nil
            try readConditions(in: and)
        case (.some, .some):
            throw S3Error(.malformedXML, "A rule has either a Filter or a Prefix, not both.")
        }
    }

    private mutating func readPrefix(in element: XMLElement) throws(S3Error) {
        guard let text = try element.leaf("Prefix")?.text else { return }
        guard text.utf8.count <= Limits.objectKeyBytesMax else {
            throw S3Error(
                .invalidRequest, "The maximum size of a prefix is \(Limits.objectKeyBytesMax)")
        }
        writtenPrefix = Array(text.utf8)
    }

    private mutating func readConditions(in element: XMLElement) throws(S3Error) {
        try readPrefix(in: element)
        for tag in element.children where tag.name == "Tag" {
            try tag.expect(leaves: ["Key", "Value"])
            guard let key = tag.text(of: "Key") else {
                throw S3Error(.malformedXML, "A Tag needs a Key.")
            }
            tags.append(TagSet.Tag(key: key, value: tag.text(of: "Value") ?? ""))
        }
        guard Set(tags.map { Array($0.key.utf8) }).count == tags.count else {
            throw S3Error(.invalidRequest, "Duplicate Tag Keys are not allowed.")
        }
        _ = try TagSet(tags, of: .object)
        sizeAbove = try element.size(Self.above, from: 0)
        sizeBelow = try element.size(Self.below, from: 1)
        if let sizeAbove, let sizeBelow, sizeAbove >= sizeBelow {
            throw S3Error(.invalidRequest, "'\(Self.below)' has to be more than '\(Self.above)'.")
        }
    }
}

extension XMLElement {
    /// A child that holds only text.
    fileprivate func leaf(_ name: String) throws(S3Error) -> XMLElement? {
        try child(name)?.expect()
        return child(name)
    }

    fileprivate func positive(_ field: String) throws(S3Error) -> Int? {
        guard let text = try leaf(field)?.trimmedText else { return nil }
        guard let number = Int32(text) else {
            throw S3Error(.malformedXML, "\(field) must be an integer up to \(Int32.max).")
        }
        guard number > 0 else {
            throw .invalidArgument(
                field, text, "'\(field)' for \(name) action must be a positive integer")
        }
        return Int(number)
    }

    fileprivate func size(_ field: String, from least: Int64) throws(S3Error) -> Int64? {
        guard let text = try leaf(field)?.trimmedText else { return nil }
        guard let size = Int64(text) else {
            throw S3Error(.malformedXML, "\(field) must be a number of bytes.")
        }
        guard size >= least else {
            throw .invalidArgument(field, text, "'\(field)' must be at least \(least)")
        }
        return size
    }

    fileprivate func midnight(_ field: String) throws(S3Error) -> WallTime? {
        guard let text = try leaf(field)?.trimmedText else { return nil }
        guard let time = ISODate.parse(text), (1...9999).contains(CivilTime(time).year) else {
            throw S3Error(.malformedXML, "\(field) must be in ISO 8601: 2030-01-31T00:00:00Z.")
        }
        guard time.milliseconds % LifecycleDay.real.milliseconds == 0 else {
            throw .invalidArgument(field, text, "'\(field)' must be at midnight GMT")
        }
        return time
    }
}
