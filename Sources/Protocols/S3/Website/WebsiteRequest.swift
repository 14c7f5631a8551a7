import Core

/// The URL of a request to a website.
package struct WebsiteRequest: Equatable, Sendable {
    /// The decoded path without its first slash; empty for the root.
    package let key: [UInt8]
    let scheme: String
    /// With its port.
    let host: String
    /// Percent-encoded.
    let path: String
    /// With its `?`, or empty. Only redirects use it.
    let query: String

    /// - Throws: `InvalidURI`, `KeyTooLongError`.
    package init(_ head: S3RequestHead, isSecure: Bool) throws(S3Error) {
        // Redirects repeat the host, so it must not be able to name another, as `a:1@b` would.
        guard let host = head.headers["host"], HostPort(host, defaultPort: 1) != nil,
            head.path.utf8.first == UInt8(ascii: "/"),
            let key = PercentCoding.decode(head.path.utf8.dropFirst())
        else { throw S3Error(.invalidURI) }
        if !key.isEmpty { try KeyRules.check(key) }
        self.key = key
        self.host = host
        scheme = isSecure ? "https" : "http"
        path = WebsiteRedirect.escaped(head.path)
        query = head.query.isEmpty ? "" : "?" + WebsiteRedirect.escaped(head.query)
    }

    /// The bucket of a host `<bucket>.<domain>`. Where one of the two domains is inside the other,
    /// the longer one has its hosts.
    ///
    /// - Parameters:
    ///   - domain: `WEBSITE_DOMAIN`, in lower case; empty: there are no websites.
    ///   - apiDomain: `S3_DOMAIN`, in lower case.
    package static func bucket(inHost host: String?, domain: String, apiDomain: String) -> String? {
        guard let bucket = S3Target.bucket(inHost: host, domain: domain) else { return nil }
        let isAPI =
            apiDomain.utf8.count > domain.utf8.count
            && ".\(bucket).\(domain)".hasSuffix(".\(apiDomain)")
        return isAPI ? nil : bucket
    }

    var isFolder: Bool { key.isEmpty || key.last == UInt8(ascii: "/") }

    /// To the same path with a final slash, so that the index document's relative links work.
    /// `nil` if the path has one.
    package var folderRedirect: WebsiteRedirect? {
        guard !isFolder else { return nil }
        let path = WebsiteRedirect.path(of: key[...])
        // A location that begins with two slashes would name another host.
        let local = path.hasPrefix("/") ? "%2F" + path.dropFirst() : path
        return WebsiteRedirect(status: 302, location: "/\(local)/\(query)")
    }
}

/// A website's redirect.
package struct WebsiteRedirect: Equatable, Sendable {
    package let status: Int
    /// Printable ASCII.
    package let location: String

    /// Percent-encodes what cannot be in a URL, and leaves its delimiters and escapes alone.
    static func escaped(_ url: String) -> String {
        var bytes: [UInt8] = []
        for byte in url.utf8 {
            if (0x21...0x7E).contains(byte), !"\"<>\\".utf8.contains(byte) {
                bytes.append(byte)
            } else {
                PercentCoding.append(byte, to: &bytes, keepsSlash: true)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    static func path(of key: ArraySlice<UInt8>) -> String {
        String(decoding: PercentCoding.encode(key, keepsSlash: true), as: UTF8.self)
    }
}

extension WebsiteRedirect {
    /// For an object with `x-amz-website-redirect-location`.
    package init(objectLocation: String) {
        self.init(status: 301, location: Self.escaped(objectLocation))
    }
}
