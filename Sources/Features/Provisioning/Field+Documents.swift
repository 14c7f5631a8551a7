import S3
import S3Lifecycle

/// Translates settings to S3's documents, which S3's own parsers then validate.
extension Field {
    private typealias Problem = ProvisionProblem

    func policy(kind: Policy.Kind) throws(ProvisionProblem) -> [UInt8] {
        if let text = value.text, !text.contains("{") {
            let isOfBucket = if case .bucket = kind { true } else { false }
            throw invalid(
                "a policy",
                "write the policy itself, as YAML or JSON"
                    + (isOfBucket ? ", or use anonymous: public" : ""))
        }
        let document = Array((value.text ?? value.json).utf8)
        // A position in generated JSON would mislead; the path of the element stays.
        let isText: Bool = value.text != nil
        do { _ = try Policy(document, kind: kind, showsPosition: isText) } catch {
            let place: String = isText && error.hasPolicyPlace ? "in its JSON text, " : ""
            throw problem(place + error.message, "see \"Policy language\" in the manual")
        }
        return document
    }

    /// - Returns: `nil` for an empty list.
    func cors() throws(ProvisionProblem) -> [UInt8]? {
        try rules(root: "CORSConfiguration", write: Self.writeCORSRule) {
            try CORSConfiguration(document: $0).document
        }
    }

    /// - Returns: `nil` for an empty list.
    func lifecycle() throws(ProvisionProblem) -> [UInt8]? {
        try rules(root: "LifecycleConfiguration", write: Self.writeLifecycleRule) {
            let document = try LifecycleConfiguration(document: $0).document
            // The generated rule ids count towards the size limit.
            _ = try LifecycleConfiguration(document: document)
            return document
        }
    }

    func encryption() throws(ProvisionProblem) -> BucketEncryption.Method {
        guard value.text == nil else { return try choice(["sse-s3": .s3, "sse-kms": .kms(nil)]) }
        try expect(["kms_key"])
        let key = try required("kms_key")
        let text = try key.text()
        return .kms(try key.checked("name a transit key") { try KMSKeyID(text) })
    }

    func defaultRetention() throws(ProvisionProblem) -> DefaultRetention {
        try expect(["mode", "days", "years"])
        let mode: RetentionMode = try required("mode").choice([
            "governance": .governance, "compliance": .compliance,
        ])
        let period: DefaultRetention.Period
        switch (self["days"], self["years"]) {
        case (let days?, nil): period = .days(try days.whole(from: 1))
        case (nil, let years?): period = .years(try years.whole(from: 1))
        default: throw problem("needs one period", "give either days or years")
        }
        let retention = DefaultRetention(mode: mode, period: period)
        let document = ObjectLockConfiguration(defaultRetention: retention).document
        _ = try checked("shorten it") { try ObjectLockConfiguration(document: document) }
        return retention
    }

    /// Parses each rule alone first, so that an error names the rule.
    private func rules(
        root: String, write: (Field, inout XMLWriter) throws(Problem) -> Void,
        parse: ([UInt8]) throws -> [UInt8]
    ) throws(Problem) -> [UInt8]? {
        let rules = try items()
        guard !rules.isEmpty else { return nil }
        var document: [UInt8] = []
        for (place, group) in rules.map({ ($0, [$0]) }) + [(self, rules)] {
            var xml = XMLWriter()
            xml.openRoot(root)
            for rule in group { try write(rule, &xml) }
            xml.close(root)
            document = try place.checked("see \"Provisioning\" in the manual") {
                try parse(xml.bytes)
            }
        }
        return document
    }

    private static func writeCORSRule(_ rule: Field, to xml: inout XMLWriter) throws(Problem) {
        let lists: KeyValuePairs = [
            "allowed_origins": "AllowedOrigin", "allowed_methods": "AllowedMethod",
            "allowed_headers": "AllowedHeader", "expose_headers": "ExposeHeader",
        ]
        try rule.expect(lists.map(\.key) + ["max_age_seconds", "id"])
        _ = try (rule.required("allowed_origins"), rule.required("allowed_methods"))
        xml.open("CORSRule")
        if let id = rule["id"] { xml.element("ID", try id.text()) }
        if let age = rule["max_age_seconds"] { xml.element("MaxAgeSeconds", try age.whole()) }
        for (name, element) in lists {
            guard let list = rule[name] else { continue }
            for item in list.value.text == nil ? try list.items() : [list] {
                let text = try item.text()
                guard !text.contains(",") else {
                    throw item.invalid("a single value", "put a list in brackets")
                }
                xml.element(element, name == "allowed_methods" ? text.uppercased() : text)
            }
        }
        xml.close("CORSRule")
    }

    private static func writeLifecycleRule(_ rule: Field, to xml: inout XMLWriter) throws(Problem) {
        let actions: KeyValuePairs<String, KeyValuePairs<String, String>> = [
            "Expiration": [
                "expire_days": "Days", "expire_date": "Date",
                "expire_delete_markers": "ExpiredObjectDeleteMarker",
            ],
            "NoncurrentVersionExpiration": [
                "noncurrent_days": "NoncurrentDays",
                "keep_noncurrent_versions": "NewerNoncurrentVersions",
            ],
            "AbortIncompleteMultipartUpload": ["abort_uploads_days": "DaysAfterInitiation"],
        ]
        let names = actions.flatMap { $0.value.map(\.key) }
        try rule.expect(["id", "enabled", "prefix", "tags", "larger_than", "smaller_than"] + names)
        xml.open("Rule")
        if let id = rule["id"] { xml.element("ID", try id.text()) }
        xml.element("Status", try rule["enabled"]?.flag() == false ? "Disabled" : "Enabled")
        try rule.writeFilter(to: &xml)
        for (action, fields) in actions where fields.contains(where: { rule[$0.key] != nil }) {
            xml.open(action)
            for (name, element) in fields {
                guard let field = rule[name] else { continue }
                switch name {
                case "expire_date": xml.element(element, try field.text())
                case "expire_delete_markers": xml.element(element, try field.flag())
                default: xml.element(element, try field.whole(from: 1))
                }
            }
            xml.close(action)
        }
        xml.close("Rule")
    }

    private func writeFilter(to xml: inout XMLWriter) throws(Problem) {
        var tags: [(key: String, value: String)] = []
        if let field = self["tags"] {
            guard case .mapping(let pairs) = field.value.content, !pairs.isEmpty else {
                throw field.problem("is not a mapping of tags", "write {KEY: VALUE}")
            }
            for key in pairs.keys.sorted() { tags.append((key, try field.required(key).text())) }
        }
        let count =
            tags.count + ["prefix", "larger_than", "smaller_than"].count { self[$0] != nil }
        xml.open("Filter")
        if count > 1 { xml.open("And") }
        if let prefix = self["prefix"] { xml.element("Prefix", try prefix.text()) }
        for tag in tags {
            xml.open("Tag")
            xml.element("Key", tag.key)
            xml.element("Value", tag.value)
            xml.close("Tag")
        }
        if let size = self["larger_than"] { xml.element("ObjectSizeGreaterThan", try size.size()) }
        if let size = self["smaller_than"] { xml.element("ObjectSizeLessThan", try size.size()) }
        if count > 1 { xml.close("And") }
        xml.close("Filter")
    }
}
