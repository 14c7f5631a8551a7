import Messages

/// `arn:aws:iam::ACCOUNT:TYPE/PATH/NAME`
package struct EntityARN: Equatable, Sendable {
    /// A name, an id, `aws` for a built-in policy, or empty for the caller's own.
    package let account: String
    package let kind: ProtoEntityKind
    package let path: String
    package let name: String

    package init?(_ text: String) {
        let parts = text.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard parts.count == 6, parts.starts(with: ["arn", "aws", "iam", ""]),
            let first = parts[5].firstIndex(of: "/"), let last = parts[5].lastIndex(of: "/"),
            let kind = ProtoEntityKind.allCases.first(where: { $0.arnType == parts[5][..<first] }),
            kind != .unknown
        else { return nil }
        // A provider's name is a URL, with slashes of its own.
        let end = kind == .provider ? first : last
        account = String(parts[4])
        self.kind = kind
        path = String(parts[5][first...end])
        name = String(parts[5][end...].dropFirst())
        if name.isEmpty { return nil }
    }
}
