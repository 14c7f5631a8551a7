import S3

/// One operator applied to one key.
struct Condition: Hashable, Sendable {
    enum Translation: Equatable {
        case condition(Condition)
        case constant(Bool)
        case unsupported
    }

    /// The tags that MinIO gives to both `s3:ExistingObjectTag` and `s3:RequestObjectTag`.
    enum TagSource: CaseIterable { case object, request }

    var test: String
    var key: String
    var values: [String]

    init(_ test: String, _ key: String, _ values: [String]) {
        (self.test, self.key, self.values) = (test, key, values)
    }

    /// MinIO gives these an empty value where a request lacks them.
    private static let alwaysPresent: Set = [
        "aws:Referer", "aws:UserAgent", "s3:versionid", "s3:signatureversion", "s3:authType",
    ]

    private static let sharedKeys = alwaysPresent.union(Caller.claimKeys).union([
        "aws:SourceIp", "aws:SecureTransport", "aws:CurrentTime", "aws:EpochTime", "s3:prefix",
        "s3:delimiter", "s3:max-keys", "s3:LocationConstraint", "s3:signatureAge",
        "s3:x-amz-copy-source", "s3:x-amz-metadata-directive", "s3:x-amz-content-sha256",
        "s3:x-amz-storage-class", "s3:x-amz-server-side-encryption",
        "s3:x-amz-server-side-encryption-customer-algorithm",
        "s3:x-amz-server-side-encryption-aws-kms-key-id", "s3:object-lock-mode",
        "s3:object-lock-retain-until-date", "s3:object-lock-remaining-retention-days",
        "s3:object-lock-legal-hold", "sts:DurationSeconds",
    ])

    private static let listKeys: Set = ["s3:RequestObjectTagKeys", "jwt:groups"]

    var isAboutTags: Bool { key.contains("ObjectTag") }

    /// Whether MinIO may find another result for the same request.
    var needsMinIOReading: Bool {
        ConditionKey.parse(key).map { MinIOReading.keys.contains($0.key) } == true
            || base.hasSuffix("Like") && values.contains { $0.contains("?") }
    }

    /// MinIO gives its key a value in every request, so there it never holds.
    var asksForAbsence: Bool {
        base == "Null" && values == ["true"] && Self.alwaysPresent.contains(key)
    }

    private var base: String {
        String(test.trimmingPrefix("ForAllValues:").trimmingPrefix("ForAnyValue:"))
    }
    private var isNegated: Bool { base.contains("Not") }
    private var comparesText: Bool { base.hasPrefix("String") }

    func translated(for caller: Caller, tags: TagSource) -> Translation {
        let rewritten = values.map(caller.rewrite)
        guard let key = localKey(for: caller, tags: tags), rewritten.allSatisfy(\.isExact),
            !base.hasSuffix("IfExists") || base == "NumericGreaterThanIfExists"
        else { return .unsupported }
        var result = Condition(base, key, rewritten.map(\.text))
        guard result.isValid else { return .unsupported }
        if let value = fixedValue(for: caller) {
            guard !result.values.contains(where: { $0.contains("${") }) else { return .unsupported }
            return result.holds(for: value).map { .constant($0) } ?? .unsupported
        }
        var holdsIfAbsent = base.hasSuffix("IfExists") || base == "NotIpAddress"
        if Self.alwaysPresent.contains(key) {
            guard let holds = holds(for: "") else { return .unsupported }
            if base == "Null" { return .constant(holds) }
            holdsIfAbsent = holds
        } else if comparesText || base == "BinaryEquals" {
            // MinIO negates the result for the whole set, and AWS the result for each value.
            holdsIfAbsent = test.hasPrefix("ForAllValues:") != isNegated
        }
        if holdsIfAbsent != isNegated, !base.hasSuffix("IfExists") {
            result.test = (isNegated ? "ForAnyValue:" : "ForAllValues:") + base
        } else if isNegated, comparesText, Self.listKeys.contains(key) {
            result.test = "ForAllValues:" + base
        }
        return .condition(result)
    }

    private func localKey(for caller: Caller, tags: TagSource) -> String? {
        if Caller.nameKeys.contains(key) { return "aws:username" }
        if Self.sharedKeys.contains(key) || fixedValue(for: caller) != nil { return key }
        if key == "s3:RequestObjectTagKeys" { return tags == .object ? nil : key }
        guard case (let known, let tag?)? = ConditionKey.parse(key), known != .requestTag else {
            return nil
        }
        switch tags {
        case .object: return "s3:ExistingObjectTag/" + tag
        case .request: return "s3:RequestObjectTag/" + tag
        }
    }

    /// The key's value in MinIO, if it is the same in all requests of the caller.
    private func fixedValue(for caller: Caller) -> String? {
        switch caller {
        case .renamed(let name) where Caller.nameKeys.contains(key): name
        case .anonymous where key == "aws:principaltype": "Anonymous"
        case .anonymous
        where (Caller.nameKeys + ["s3:signatureversion", "s3:authType"]).contains(key):
            ""
        default: nil
        }
    }

    /// - Returns: `nil` for an operator that does not apply to text.
    private func holds(for value: String) -> Bool? {
        if base == "Null" { return values == ["false"] }
        guard comparesText else { return nil }
        let isMatch = values.contains {
            if base.hasSuffix("Like") { return Pattern($0).matches(value) }
            return base.hasSuffix("IgnoreCase")
                ? $0.lowercased().utf8.elementsEqual(value.lowercased().utf8)
                : $0.utf8.elementsEqual(value.utf8)
        }
        return isMatch != isNegated
    }

    private var isValid: Bool {
        let statement = Statement(
            isDeny: false, actions: [.getObject], resources: [.everything], conditions: [self])
        return (try? Policy(Array(Statement.document([statement.json]).utf8), kind: .key)) != nil
    }
}
