import IAM
import Messages
import S3

/// A request in AWS's query protocol, with every parameter that its action needs and no other.
package struct IAMRequest: Sendable {
    static let version = "2010-05-08"
    private static let listNames = ["TagKeys", "ClientIDList", "ThumbprintList", "Filter"]

    package let action: IAMAction
    private var values: [String: String] = [:]
    private(set) var lists: [String: [String]] = [:]
    private(set) var tags: [ProtoIAMTag] = []

    /// - Parameter body: `application/x-www-form-urlencoded`. A parameter may be in either place.
    package init(query: S3Query, body: [UInt8]) throws(S3Error) {
        var form = try IAMForm(query: query, body: body)
        guard let name = form.take("Action") else { throw S3Error(.missingAction) }
        guard let action = IAMAction.byName[name] else {
            throw S3Error(
                .invalidAction,
                "The IAM action \(IAMSyntax.quoted(name)) is not supported. "
                    + "\"IAM\" in the manual lists those that are.")
        }
        guard form.take("Version") == Self.version else {
            throw S3Error(.invalidAction, "Version must be \(Self.version).")
        }
        self.action = action
        for parameter in action.required + action.optional + ["Account"] {
            guard !take(parameter, from: &form), action.required.contains(parameter) else {
                continue
            }
            throw S3Error(.validationError, "\(name) needs the parameter \(parameter).")
        }
        // Ignoring PermissionsBoundary would grant more than the caller meant.
        if let other = form.firstUnread {
            throw S3Error(
                .invalidInput, "\(name) does not support the parameter \(IAMSyntax.quoted(other)).")
        }
        // Conditions must see the tags that would be stored.
        try IAMSyntax.check(tags: tags)
    }

    /// - Returns: Whether the form has it.
    private mutating func take(_ name: String, from form: inout IAMForm) -> Bool {
        if name == "Tags" {
            guard let keys = form.takeList(name, field: ".Key") else { return false }
            for (number, key) in zip(1..., keys) {
                let value = form.take("Tags.member.\(number).Value") ?? ""
                tags.append(.with { ($0.key, $0.value) = (key, value) })
            }
            return true
        }
        if Self.listNames.contains(name) {
            lists[name] = form.takeList(name)
        } else {
            values[name] = form.take(name)
        }
        return lists[name] != nil || values[name] != nil
    }

    /// The name or id of the account to act in; `nil` for the caller's.
    package var account: String? { values["Account"] }

    subscript(name: String) -> String? { values[name] }

    /// A required parameter.
    func text(_ name: String) -> String { values[name] ?? "" }

    func choice(_ name: String, of options: [String]) throws(S3Error) -> String? {
        try choices(name, of: options).first
    }

    func choices(_ name: String, of options: [String]) throws(S3Error) -> [String] {
        let chosen = lists[name] ?? values[name].map { [$0] } ?? []
        guard chosen.allSatisfy(options.contains) else {
            throw S3Error(
                .validationError, "\(name) must be one of \(options.joined(separator: ", ")).")
        }
        return chosen
    }

    func flag(_ name: String) throws(S3Error) -> Bool {
        try choice(name, of: ["true", "false"]) == "true"
    }

    func number<Number: FixedWidthInteger>(
        _ name: String, in range: ClosedRange<Number>
    ) throws(S3Error) -> Number? {
        guard let text = values[name] else { return nil }
        guard let number = Number(text), range.contains(number) else {
            throw S3Error(
                .validationError, "\(name) must be from \(range.lowerBound) to \(range.upperBound)."
            )
        }
        return number
    }
}

/// The parameters that have not been read yet.
private struct IAMForm {
    private var unread: [String: String] = [:]

    init(query: S3Query, body: [UInt8]) throws(S3Error) {
        let countMax = IAMAPILimits.parametersMax
        guard let text = String(validating: body, as: UTF8.self),
            let form = try? S3Query(text, countMax: countMax)
        else {
            throw S3Error(
                .invalidInput,
                "The body must be a URL-encoded form of up to \(countMax) parameters.")
        }
        for parameter in query.parameters + form.parameters
        where !parameter.name.hasPrefix("X-Amz-") {
            guard unread.updateValue(parameter.value, forKey: parameter.name) == nil else {
                throw S3Error(.invalidInput, "\(IAMSyntax.quoted(parameter.name)) is repeated.")
            }
        }
    }

    var firstUnread: String? { unread.keys.min() }

    mutating func take(_ name: String) -> String? { unread.removeValue(forKey: name) }

    /// `NAME.member.1` and so on. An empty list is sent as its name without a value.
    mutating func takeList(_ name: String, field: String = "") -> [String]? {
        if unread[name] == "" { return take(name).map { _ in [] } }
        var members: [String] = []
        while let member = take("\(name).member.\(members.count + 1)\(field)") {
            members.append(member)
        }
        return members.isEmpty ? nil : members
    }
}
