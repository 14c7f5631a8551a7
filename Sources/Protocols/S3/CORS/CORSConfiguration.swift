/// A bucket's rules for cross-origin requests of browsers.
package struct CORSConfiguration: Equatable, Sendable {
    package static let bytesMax = 64 << 10
    package static let rulesMax = 100
    static let idCharactersMax = 255

    struct Rule: Equatable, Sendable {
        var id: String?
        var origins: [Pattern] = []
        var methods: [String] = []
        var headers: [Pattern] = []
        var exposedHeaders: [String] = []
        var maxAgeSeconds: Int?
    }

    /// Text with at most one `*`, which matches any bytes or none.
    struct Pattern: Equatable, Sendable {
        /// As the configuration has it.
        let text: String
        private let prefix: [UInt8]
        /// `nil` without a wildcard.
        private let suffix: [UInt8]?

        /// - Parameter isLowercased: The candidates will be in lower case.
        /// - Returns: `nil` for more than one wildcard.
        init?(_ text: String, isLowercased: Bool) {
            let parts = (isLowercased ? text.lowercased() : text).utf8
                .split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false)
            guard parts.count <= 2 else { return nil }
            self.text = text
            prefix = Array(parts[0])
            suffix = parts.count == 2 ? Array(parts[1]) : nil
        }

        func matches(_ candidate: [UInt8]) -> Bool {
            guard let suffix else { return candidate == prefix }
            return candidate.count >= prefix.count + suffix.count && candidate.starts(with: prefix)
                && candidate.suffix(suffix.count).elementsEqual(suffix)
        }
    }

    let rules: [Rule]

    /// The `Access-Control-…` response headers of the first rule that allows the request.
    ///
    /// - Returns: `nil` if no rule allows it.
    package func responseHeaders(for request: CORSRequest) -> S3Headers? {
        let origin = Array(request.origin.utf8)
        let names = request.headerNames.map { Array($0.utf8) }
        for rule in rules where rule.methods.contains(request.method) {
            guard let pattern = rule.origins.first(where: { $0.matches(origin) }),
                names.allSatisfy({ name in rule.headers.contains { $0.matches(name) } })
            else { continue }
            return Self.headers(of: rule, for: request, allowsAnyOrigin: pattern.text == "*")
        }
        return nil
    }

    private static func headers(
        of rule: Rule, for request: CORSRequest, allowsAnyOrigin: Bool
    ) -> S3Headers {
        var headers = S3Headers()
        headers.append("access-control-allow-origin", allowsAnyOrigin ? "*" : request.origin)
        // Browsers refuse credentials together with `*`.
        if !allowsAnyOrigin { headers.append("access-control-allow-credentials", "true") }
        let lists = [
            ("access-control-allow-methods", rule.methods),
            ("access-control-allow-headers", request.headerNames),
            ("access-control-expose-headers", rule.exposedHeaders),
        ]
        for (name, list) in lists where !list.isEmpty {
            headers.append(name, list.joined(separator: ", "))
        }
        if let seconds = rule.maxAgeSeconds {
            headers.append("access-control-max-age", String(seconds))
        }
        return headers
    }
}
