import Messages
import S3

/// A queue, topic or function configuration. All three mean the same here. It keeps the client's
/// spelling, which Terraform and `mc event remove` compare.
struct NotificationRule: Sendable {
    /// Each kind's element, and the child that has its ARN.
    static let elements = [
        "QueueConfiguration": "Queue", "TopicConfiguration": "Topic",
        "CloudFunctionConfiguration": "CloudFunction",
    ]

    let arn: TargetARN
    private(set) var selection = ProtoChangeRule()
    private let element: String
    private let arnElement: String
    private let events: [String]
    private var filters: [(name: String, value: String)] = []

    init(_ xml: XMLElement, newID: () -> String) throws(S3Error) {
        guard let arnElement = Self.elements[xml.name] else {
            throw S3Error(.malformedXML, "The element \(xml.name.excerpt()) is unknown.")
        }
        try xml.expect(single: ["Id", "Filter", arnElement], repeated: ["Event"])
        for child in xml.children where child.name != "Filter" { try child.expect() }
        (element, self.arnElement) = (xml.name, arnElement)
        events = xml.children.filter { $0.name == "Event" }.map(\.trimmedText)
        guard let text = xml.child(arnElement)?.trimmedText, !events.isEmpty else {
            throw S3Error(.malformedXML, "\(xml.name) needs a \(arnElement) and an Event.")
        }
        arn = try TargetARN(text)
        selection.kinds = try arn.format.kinds(of: events)
        let id = xml.text(of: "Id") ?? ""
        guard id.utf8.count <= ChangeLogLimits.ruleIDBytesMax else {
            throw .invalidArgument(
                "Id", id, "The Id is longer than \(ChangeLogLimits.ruleIDBytesMax) bytes.")
        }
        selection.id = id.isEmpty ? newID() : id
        try xml.child("Filter")?.expect(single: ["S3Key"])
        guard let key = xml.child("Filter")?.child("S3Key") else { return }
        try key.expect(repeated: ["FilterRule"])
        for filter in key.children { try add(filter) }
    }

    private mutating func add(_ xml: XMLElement) throws(S3Error) {
        try xml.expect(leaves: ["Name", "Value"])
        let (name, value) = (xml.child("Name")?.trimmedText ?? "", xml.text(of: "Value") ?? "")
        guard let filter = KeyFilter(rawValue: name.lowercased()) else {
            throw .invalidArgument(
                "FilterRule.Name", name, "The filter rule name must be either prefix or suffix.")
        }
        guard !filters.contains(where: { $0.name.lowercased() == filter.rawValue }) else {
            throw .invalidArgument(
                "FilterRule.Name", name,
                "Cannot specify more than one \(filter.rawValue) rule in a filter.")
        }
        let bytes = try filter.bytes(of: value, in: arn.format)
        if filter == .prefix { selection.prefix = bytes } else { selection.suffix = bytes }
        filters.append((name, value))
    }

    func write(to xml: inout XMLWriter) {
        xml.open(element)
        xml.element("Id", selection.id)
        xml.element(arnElement, arn.text)
        for event in events { xml.element("Event", event) }
        if !filters.isEmpty {
            xml.open("Filter")
            xml.open("S3Key")
            for (name, value) in filters {
                xml.open("FilterRule")
                xml.element("Name", name)
                xml.element("Value", value)
                xml.close("FilterRule")
            }
            xml.close("S3Key")
            xml.close("Filter")
        }
        xml.close(element)
    }
}
