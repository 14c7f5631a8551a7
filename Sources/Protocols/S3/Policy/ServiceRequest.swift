import Core

/// An action that is not S3's, with its resource.
package enum ServiceRequest: Sendable {
    case admin(AdminAction)
    /// The action in lower case, and each way to write the resource's ARN.
    case other(action: [UInt8], arns: [[UInt8]])

    /// - Parameters:
    ///   - caller: The account whose resources may be written without an account.
    ///   - owner: The resource's account, if that is another one.
    package init(_ action: String, on arn: String, caller: String?, owner: String? = nil) {
        var fields = Self.fields(of: arn)
        var arns = [arn]
        if fields.count == 6, let owner = owner ?? caller,
            fields[4].isEmpty || AccountID.matches(fields[4], account: owner)
        {
            arns = ([AccountID.of(owner), owner] + (owner == caller ? [""] : [])).map {
                fields[4] = $0
                return fields.joined(separator: ":")
            }
        }
        self = .other(action: Array(action.lowercased().utf8), arns: arns.map { Array($0.utf8) })
    }

    /// A complete ARN has six.
    static func fields(of arn: String) -> [String] {
        arn.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 5, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
    }
}

/// The actions and resources of a statement that are not S3's.
struct ServiceScope: Sendable {
    /// In lower case.
    var actions: [Wildcard] = []
    var isNotAction = false
    /// They have no resource: the parser has already taken the statement's into account.
    var adminActions: Set<AdminAction> = []
    /// Whole ARNs; `nil` if the statement has no `Resource`.
    var resources: [PolicyPattern]?
}
