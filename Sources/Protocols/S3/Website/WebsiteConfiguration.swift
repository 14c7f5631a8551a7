/// How a bucket is served as a static website.
package struct WebsiteConfiguration: Equatable, Sendable {
    package static let bytesMax = 128 << 10
    package static let rulesMax = 50

    struct Rule: Equatable, Sendable {
        var keyPrefix: String?
        /// `nil`: the rule applies before the object is looked up.
        var errorStatus: Int?
        var redirect = Redirect()
    }

    /// What is `nil` stays as it is in the request.
    struct Redirect: Equatable, Sendable {
        var scheme: String?
        var host: String?
        var key: String?
        var keyPrefix: String?
        /// `nil`: 301.
        var status: Int?
    }

    /// If it is set, nothing else is.
    var redirectAll: Redirect?
    var indexSuffix = ""
    var errorDocument: String?
    var rules: [Rule] = []

    /// The key of the error document.
    package var errorKey: [UInt8]? { errorDocument.map { Array($0.utf8) } }

    /// The key to serve: for the root and for a path that ends in a slash, its index document.
    package func key(for request: WebsiteRequest) -> [UInt8] {
        request.isFolder ? request.key + indexSuffix.utf8 : request.key
    }

    /// The index document that shows that a path without a final slash is a folder.
    package func folderIndexKey(for request: WebsiteRequest) -> [UInt8] {
        request.key + "/\(indexSuffix)".utf8
    }

    /// The redirect of the first rule that matches.
    ///
    /// - Parameter errorStatus: Of the failed lookup; `nil` before the lookup.
    package func redirect(
        for request: WebsiteRequest, errorStatus: Int? = nil
    ) -> WebsiteRedirect? {
        if let redirectAll { return Self.apply(Rule(redirect: redirectAll), to: request) }
        let rule = rules.first {
            $0.errorStatus == errorStatus && request.key.starts(with: ($0.keyPrefix ?? "").utf8)
        }
        return rule.map { Self.apply($0, to: request) }
    }

    private static func apply(_ rule: Rule, to request: WebsiteRequest) -> WebsiteRedirect {
        let redirect = rule.redirect
        var path = request.path
        if let key = redirect.key {
            path = "/" + WebsiteRedirect.escaped(key)
        } else if let prefix = redirect.keyPrefix {
            let rest = request.key.dropFirst(rule.keyPrefix?.utf8.count ?? 0)
            path = "/" + WebsiteRedirect.escaped(prefix) + WebsiteRedirect.path(of: rest)
        }
        // A replacement may bring its own query or fragment, as the `#!/` of single-page apps does.
        let keepsQuery = !path.utf8.contains { "?#".utf8.contains($0) }
        let origin = "\(redirect.scheme ?? request.scheme)://\(redirect.host ?? request.host)"
        return WebsiteRedirect(
            status: redirect.status ?? 301,
            location: origin + path + (keepsQuery ? request.query : ""))
    }
}
