import S3
import S3Lifecycle

/// Only actions and whole rules are left out, never a condition, so no more objects expire.
extension Translation {
    private static let root = "LifecycleConfiguration"
    private static let transition =
        "All storage classes are stored alike here, so plan space for those that it would move."
    private static let allVersions =
        "Use NoncurrentVersionExpiration and ExpiredObjectDeleteMarker to remove older versions."
    /// With their remedies.
    private static let unsupportedActions = [
        "Transition": transition, "NoncurrentVersionTransition": transition,
        "ExpiredObjectAllVersions": allVersions, "DelMarkerExpiration": allVersions,
        "AllVersionsExpiration": allVersions,
    ]
    private static let actions = [
        "Expiration", "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload",
    ]

    init(lifecycle source: [UInt8]) throws(S3Error) {
        self.init()
        var kept: [LifecycleRule] = []
        let rules = try XMLElement(source: source).children.filter { $0.name == "Rule" }
        for (index, rule) in rules.enumerated() {
            let id =
                rule.text(of: "ID").flatMap { $0.isEmpty ? nil : $0 } ?? "imported-\(index + 1)"
            let before = omissions.count
            for action in rule.children + (rule.child("Expiration")?.children ?? []) {
                guard let remedy = Self.unsupportedActions[action.name], !action.isBlank,
                    action.trimmedText != "false"
                else { continue }
                omissions.append("Rule \(id): \(action.name) is not supported. \(remedy)")
            }
            let acts = rule.children.contains { Self.actions.contains($0.name) && !Self.drops($0) }
            guard acts || omissions.count == before else { continue }
            do {
                kept += try Self.parse(rule, id: id)
            } catch {
                omissions.append("Rule \(id) is left out (\(error.message)). Write it again here.")
            }
        }
        guard !kept.isEmpty else { return }
        // Parsing checks the size, the number of rules and that their ids are unique.
        let whole = LifecycleConfiguration(rules: kept).document
        document = try LifecycleConfiguration(document: whole).document
    }

    private static func drops(_ element: XMLElement) -> Bool {
        unsupportedActions[element.name] != nil
            || actions.contains(element.name)
                && element.children.allSatisfy { $0.isBlank || drops($0) }
    }

    /// As it is written if possible, because tools compare what they get with what they put.
    private static func parse(_ rule: XMLElement, id: String) throws(S3Error) -> [LifecycleRule] {
        var xml = XMLWriter()
        xml.open(root)
        rule.write(to: &xml, dropping: drops)
        xml.close(root)
        do {
            return try LifecycleConfiguration(document: xml.bytes) { _ in id }.rules
        } catch {
            guard let joined = joiningConditions(of: rule) else { throw error }
            return try LifecycleConfiguration(document: joined) { _ in id }.rules
        }
    }

    /// MinIO accepts a `Prefix` beside a `Filter`, and several conditions without `And`.
    private static func joiningConditions(of rule: XMLElement) -> [UInt8]? {
        let isFilter: (XMLElement) -> Bool = { $0.name == "Filter" || $0.name == "Prefix" }
        var conditions = rule.children.filter(isFilter)
        for wrapper in ["Filter", "And"] {
            conditions = conditions.flatMap {
                $0.name == wrapper && $0.trimmedText.isEmpty ? $0.children : [$0]
            }
        }
        conditions.removeAll { $0.name == "Prefix" && $0.text.isEmpty && $0.children.isEmpty }
        guard rule.trimmedText.isEmpty else { return nil }
        var xml = XMLWriter()
        xml.open(root)
        xml.open("Rule")
        for child in rule.children where !isFilter(child) && !drops(child) {
            child.write(to: &xml, dropping: drops)
        }
        let wrappers = conditions.count > 1 ? ["Filter", "And"] : ["Filter"]
        for name in wrappers { xml.open(name) }
        for condition in conditions { condition.write(to: &xml) }
        for name in wrappers.reversed() + ["Rule", root] { xml.close(name) }
        return xml.bytes
    }
}
