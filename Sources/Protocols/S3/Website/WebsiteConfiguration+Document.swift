import Core

/// The document of PutBucketWebsite and GetBucketWebsite.
extension WebsiteConfiguration {
    private static let root = "WebsiteConfiguration"

    /// - Throws: `MalformedXML`, `InvalidArgument` or `InvalidRequest`, with the reason.
    package init(document: [UInt8]) throws(S3Error) {
        self.init()
        let root = try XMLElement(settings: document, root: Self.root, bytesMax: Self.bytesMax)
        try root.expect(
            single: ["RedirectAllRequestsTo", "IndexDocument", "ErrorDocument", "RoutingRules"])
        if let element = root.child("RedirectAllRequestsTo") {
            guard root.children.count == 1 else {
                throw .invalidArgument(
                    element.name, "not null",
                    "RedirectAllRequestsTo cannot be provided in conjunction with other Routing "
                        + "Rules.")
            }
            try element.expect(leaves: ["HostName", "Protocol"])
            guard element.child("HostName") != nil else {
                throw S3Error(.malformedXML, "RedirectAllRequestsTo needs a HostName.")
            }
            redirectAll = try Self.redirect(element)
            return
        }
        indexSuffix = try Self.indexSuffix(root.child("IndexDocument"))
        if let element = root.child("ErrorDocument") { errorDocument = try Self.errorKey(element) }
        if let element = root.child("RoutingRules") { rules = try Self.rules(element) }
    }

    private static func indexSuffix(_ element: XMLElement?) throws(S3Error) -> String {
        guard let element else {
            throw .invalidArgument(
                "IndexDocument", "null",
                "A value for IndexDocument Suffix must be provided if RedirectAllRequestsTo is "
                    + "empty")
        }
        try element.expect(leaves: ["Suffix"])
        let suffix = try key(element, "Suffix") ?? ""
        guard !suffix.isEmpty, !suffix.utf8.contains(UInt8(ascii: "/")) else {
            throw .invalidArgument(
                element.name, suffix, "The IndexDocument Suffix is not well formed")
        }
        return suffix
    }

    private static func errorKey(_ element: XMLElement) throws(S3Error) -> String {
        try element.expect(leaves: ["Key"])
        guard let key = try key(element, "Key"), !key.isEmpty else {
            throw S3Error(.malformedXML, "ErrorDocument needs a Key.")
        }
        return key
    }

    /// A child's text that is a key or a part of one, so its white space counts.
    private static func key(_ element: XMLElement, _ name: String) throws(S3Error) -> String? {
        guard let text = element.text(of: name) else { return nil }
        guard text.utf8.count <= Limits.objectKeyBytesMax else {
            throw S3Error(
                .invalidArgument, "\(name) is longer than \(Limits.objectKeyBytesMax) bytes.")
        }
        return text
    }

    private static func rules(_ element: XMLElement) throws(S3Error) -> [Rule] {
        try element.expect(repeated: ["RoutingRule"])
        let count = element.children.count
        guard count > 0 else { throw S3Error(.malformedXML, "RoutingRules needs a RoutingRule.") }
        guard count <= rulesMax else {
            throw S3Error(
                .invalidRequest,
                "\(count) routing rules provided, the number of routing rules in a website "
                    + "configuration is limited to \(rulesMax).")
        }
        return try element.children.map(rule)
    }

    private static func rule(_ element: XMLElement) throws(S3Error) -> Rule {
        try element.expect(single: ["Condition", "Redirect"])
        guard let target = element.child("Redirect"), !target.children.isEmpty else {
            throw S3Error(.malformedXML, "A RoutingRule needs a Redirect that is not empty.")
        }
        try target.expect(leaves: [
            "Protocol", "HostName", "ReplaceKeyPrefixWith", "ReplaceKeyWith", "HttpRedirectCode",
        ])
        var rule = Rule(redirect: try redirect(target))
        guard let condition = element.child("Condition") else { return rule }
        try condition.expect(leaves: ["KeyPrefixEquals", "HttpErrorCodeReturnedEquals"])
        guard !condition.children.isEmpty else {
            throw S3Error(
                .invalidRequest,
                "Condition cannot be empty. To redirect all requests without a condition, the "
                    + "condition element shouldn't be present.")
        }
        rule.keyPrefix = try key(condition, "KeyPrefixEquals")
        rule.errorStatus = try status(condition, "HttpErrorCodeReturnedEquals", in: 400...599)
        return rule
    }

    private static func redirect(_ element: XMLElement) throws(S3Error) -> Redirect {
        let redirect = Redirect(
            scheme: element.child("Protocol")?.trimmedText,
            host: element.child("HostName")?.trimmedText,
            key: try key(element, "ReplaceKeyWith"),
            keyPrefix: try key(element, "ReplaceKeyPrefixWith"),
            status: try status(element, "HttpRedirectCode", in: 301...399))
        guard redirect.key == nil || redirect.keyPrefix == nil else {
            throw S3Error(
                .invalidRequest, "You can only define ReplaceKeyPrefix or ReplaceKey but not both.")
        }
        guard [nil, "http", "https"].contains(redirect.scheme) else {
            throw S3Error(
                .invalidRequest,
                "Invalid protocol, protocol can be http or https. If not defined the protocol will "
                    + "be selected automatically.")
        }
        if let host = redirect.host, !isHost(host) {
            throw .invalidArgument(
                "HostName", host, "HostName must be a host without a protocol, like example.com.")
        }
        return redirect
    }

    /// As in S3, a path may follow the host and its port.
    private static func isHost(_ text: String) -> Bool {
        text.utf8.count <= Limits.objectKeyBytesMax && WebsiteRedirect.escaped(text) == text
            && HostPort(text.prefix { $0 != "/" }, defaultPort: 1) != nil
    }

    private static func status(
        _ element: XMLElement, _ name: String, in range: ClosedRange<Int>
    ) throws(S3Error) -> Int? {
        guard let text = element.child(name)?.trimmedText else { return nil }
        guard let status = Int(text), range.contains(status) else {
            throw S3Error(
                .invalidRequest,
                "The provided \(name) (\(text)) is not valid. Valid codes are "
                    + "\(range.lowerBound) to \(range.upperBound).")
        }
        return status
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(Self.root)
        if let redirectAll {
            xml.group("RedirectAllRequestsTo", Self.elements(of: redirectAll))
        } else {
            xml.group("IndexDocument", [("Suffix", indexSuffix)])
            xml.group("ErrorDocument", [("Key", errorDocument)])
        }
        if !rules.isEmpty {
            xml.open("RoutingRules")
            for rule in rules {
                let status = rule.errorStatus?.description
                xml.open("RoutingRule")
                xml.group(
                    "Condition",
                    [("HttpErrorCodeReturnedEquals", status), ("KeyPrefixEquals", rule.keyPrefix)])
                xml.group("Redirect", Self.elements(of: rule.redirect))
                xml.close("RoutingRule")
            }
            xml.close("RoutingRules")
        }
        xml.close(Self.root)
        return xml.bytes
    }

    private static func elements(of redirect: Redirect) -> [(String, String?)] {
        [
            ("HostName", redirect.host), ("HttpRedirectCode", redirect.status?.description),
            ("Protocol", redirect.scheme), ("ReplaceKeyPrefixWith", redirect.keyPrefix),
            ("ReplaceKeyWith", redirect.key),
        ]
    }
}

extension XMLWriter {
    /// An element with those of its children that have a value, or nothing if none has.
    fileprivate mutating func group(_ name: String, _ children: [(String, String?)]) {
        guard children.contains(where: { $0.1 != nil }) else { return }
        open(name)
        for case (let child, let text?) in children { element(child, text) }
        close(name)
    }
}
