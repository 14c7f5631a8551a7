import Core

/// HTTPS, proxies, the console and `/metrics`.
package struct HTTPDeclarations: Sendable {
    package enum MetricsAuth: String, Sendable, CaseIterable { case `public`, jwt }

    package let tlsCertFile = TypedSetting<String?>(
        "TLS_CERT_FILE", .text, roles: [.gateway],
        "PEM file with the certificate chain for HTTPS on the node's port. It is reloaded when it "
            + "changes.")
    package let tlsKeyFile = TypedSetting<String?>(
        "TLS_KEY_FILE", .text, roles: [.gateway], "PEM file with the private key of TLS_CERT_FILE.")
    package let tlsRequired = TypedSetting<Bool>(
        "TLS_REQUIRED", .boolean, default: "false", roles: [.gateway],
        "true refuses S3 and admin requests that did not come over HTTPS.")
    package let tlsCAFile = TypedSetting<String?>(
        "TLS_CA_FILE", .text,
        "PEM file with the certificates of a private CA that dstnode's commands trust.")
    package let trustedProxies = Setting(
        "TRUSTED_PROXIES", roles: [.gateway], traits: [.list],
        "Addresses or CIDR ranges, separated by commas, of the proxies whose X-Forwarded-For and "
            + "X-Forwarded-Proto headers are believed.")
    package let customerKeysOverHTTP = TypedSetting<Bool>(
        "SSE_C_ALLOW_HTTP", .boolean, default: "false", roles: [.gateway],
        "true accepts customer-provided encryption keys (SSE-C) in requests that did not come "
            + "over HTTPS.")
    package let signatureV2 = TypedSetting<Bool>(
        "S3_ALLOW_SIGV2", .boolean, default: "false", roles: [.gateway],
        "true accepts Signature Version 2 in the Authorization header, which covers neither the "
            + "body nor all parameters.")
    package let corsOrigins = TypedSetting<[String]?>(
        "CORS_ALLOWED_ORIGINS", .origins, roles: [.gateway], traits: [.list],
        "Origins, separated by commas, that may send cross-origin requests to buckets without "
            + "CORS rules. * and ? are wildcards. Default: none, or * with DEFAULTS_PROFILE=minio.")
    package let console = TypedSetting<Bool>(
        "CONSOLE", .boolean, default: "true", roles: [.gateway],
        "false turns off the web console at /-/console/, and the sandbox that keeps stored pages "
            + "from running on its origin.")
    package let consoleRedirect = TypedSetting<Bool>(
        "CONSOLE_REDIRECT", .boolean, default: "true", roles: [.gateway],
        "Whether a browser that opens / on the S3 port is redirected to the console.")
    package let consoleAddress = Setting(
        "CONSOLE_ADDRESS",
        "A second host:port of a node with all roles, where / redirects to the console. It also "
            + "serves the S3 and admin APIs, which the console calls. Default: none.")
    package let metricsToken = Setting(
        "METRICS_TOKEN", traits: [.secret],
        "Bearer token that /metrics requires. Default: /metrics is open.")
    package let metricsAuth = TypedSetting<MetricsAuth?>(
        "METRICS_AUTH", .choice(), roles: [.gateway],
        "jwt requires the token of `mc admin prometheus generate`, or METRICS_TOKEN, also at "
            + "/metrics. public opens MinIO's metrics paths, unless METRICS_TOKEN is set.")
}

extension SettingFormat<[String]> {
    /// In lower case; empty for `none`.
    fileprivate static let origins = Self { text, _ in
        let origins = text.lowercased().split(separator: ",")
            .map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }
        let isValid = origins.allSatisfy {
            $0.utf8.count <= 255 && $0.utf8.allSatisfy { (0x21...0x7E).contains($0) }
        }
        guard isValid, (1...256).contains(origins.count) else {
            return .invalid(
                "is not a list of origins",
                "use none, *, or up to 256 origins such as https://app.example.com")
        }
        return .valid(origins == ["none"] ? [] : origins)
    }
}
