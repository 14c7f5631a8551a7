import Core

extension FormPolicy {
    /// - Throws: `InvalidPolicyDocument`.
    package init(of claim: FormClaim) throws(S3Error) {
        // Some encoders break Base64 into lines.
        let text = String(decoding: claim.policy.utf8.filter { !Self.isBlank($0) }, as: UTF8.self)
        guard let document = Base64.decode(text) else { throw Self.invalid("It is not Base64.") }
        try self.init(document: document)
    }

    /// Its size is limited by the form's.
    init(document: [UInt8]) throws(S3Error) {
        let (expiration, list) = try Self.members(of: Self.strict(document))
        var conditions: [Condition] = []
        var size = FileSizeRange()
        for (index, value) in list.enumerated() {
            if let condition = Self.condition(value) {
                conditions.append(condition)
            } else if let range = Self.range(value) {
                size.narrow(from: range.lowerBound, through: range.upperBound)
            } else {
                throw Self.invalid(
                    "conditions[\(index)] must be {\"FIELD\": \"VALUE\"}, [\"eq\" or "
                        + "\"starts-with\", \"$FIELD\", \"VALUE\"] or [\"content-length-range\", "
                        + "MIN, MAX] with 0 <= MIN <= MAX.")
            }
        }
        self.init(expiration: expiration, conditions: conditions, size: size)
    }

    private static func members(of bytes: [UInt8]) throws(S3Error) -> (WallTime, [JSONValue]) {
        let root: JSONValue
        do {
            root = try JSONValue(parsing: bytes, depthMax: FormLimits.policyDepthMax)
        } catch {
            throw invalid("Invalid JSON at \(error.position(in: bytes)): \(error.reason)")
        }
        guard case .object(let members) = root.content else { throw invalid("It is no object.") }
        var expiration: WallTime?
        var conditions: [JSONValue]?
        for member in members {
            switch (member.name, member.value.content) {
            case ("expiration", .string(let text)): expiration = ISODate.parse(text)
            case ("conditions", .array(let list)): conditions = list
            case ("expiration", _), ("conditions", _): continue
            default: throw invalid("Unexpected member \(JSONValue.quoted(member.name)).")
            }
        }
        guard let expiration else {
            throw invalid("It needs an 'expiration' such as \"2030-01-31T12:00:00Z\".")
        }
        guard let conditions else { throw invalid("It needs a list of 'conditions'.") }
        return (expiration, conditions)
    }

    private static func condition(_ value: JSONValue) -> Condition? {
        switch value.content {
        case .object(let members) where members.count == 1:
            return text(members[0].value).map {
                Condition(field: members[0].name.lowercased(), value: $0, isPrefix: false)
            }
        case .array(let items) where items.count == 3:
            guard let test = text(items[0])?.lowercased(), test == "eq" || test == "starts-with",
                let field = text(items[1])?.lowercased(), field.hasPrefix("$"),
                let value = text(items[2])
            else { return nil }
            return Condition(field: String(field.dropFirst()), value: value, isPrefix: test != "eq")
        default: return nil
        }
    }

    private static func range(_ value: JSONValue) -> ClosedRange<Int>? {
        guard case .array(let items) = value.content, items.count == 3,
            text(items[0])?.lowercased() == "content-length-range",
            let first = text(items[1]).flatMap({ Int($0) }),
            let last = text(items[2]).flatMap({ Int($0) }), first >= 0, first <= last
        else { return nil }
        return first...last
    }

    private static func text(_ value: JSONValue) -> String? {
        switch value.content {
        case .string(let text), .number(let text): text
        default: nil
        }
    }

    /// S3 documents the escapes `\$` and `\v`, and its examples have a comma after the last
    /// condition. JSON has none of these.
    private static func strict(_ document: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        var rest = document[...]
        var isInString = false
        while let byte = rest.popFirst() {
            if isInString, byte == UInt8(ascii: "\\"), let escaped = rest.popFirst() {
                switch escaped {
                case UInt8(ascii: "$"): output.append(escaped)
                case UInt8(ascii: "v"): output += "\\u000b".utf8
                default: output += [byte, escaped]
                }
                continue
            }
            if byte == UInt8(ascii: "\"") { isInString.toggle() }
            let isLastComma =
                !isInString && byte == UInt8(ascii: ",")
                && "]}".utf8.contains(rest.first { !isBlank($0) } ?? 0)
            output.append(isLastComma ? UInt8(ascii: " ") : byte)
        }
        return output
    }

    private static func isBlank(_ byte: UInt8) -> Bool {
        HeaderParameters.isSpace(byte) || byte == 10 || byte == 13
    }

    private static func invalid(_ reason: String) -> S3Error {
        S3Error(.invalidPolicyDocument, "Invalid Policy: \(reason)")
    }
}
