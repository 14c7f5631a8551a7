import Core
import NodeSettings
import Wire

/// HTTPS, trusted proxies, the console and the token of `/metrics`.
package struct HTTPSettings: Sendable, Equatable {
    /// `nil`: the port serves no HTTPS.
    package var certificate: CertificateFiles?
    package var trustedProxies: [IPRange] = []
    /// Only `NODE_TYPE=all` listens there.
    package var consoleAddress: HostPort?
    package var metricsToken: Redacted<String>?

    private static let tokenBytesMax = 1024
    private static let tokenBytesAdvised = 16
    private static let proxiesMax = 256

    /// Other roles than the gateway ignore all but the token, so that one file can configure all.
    init(_ reader: inout SettingReader, _ role: NodeRole?) {
        metricsToken = Self.readToken(&reader)
        let proxies = Self.readProxies(&reader)
        reader.read([
            .http.tlsRequired, .http.customerKeysOverHTTP, .http.signatureV2, .http.console,
        ])
        let chain = reader.value(.http.tlsCertFile)
        let key = reader.value(.http.tlsKeyFile)
        guard role == .gateway else { return }
        trustedProxies = proxies
        if reader.value(.http.console) { consoleAddress = Self.readConsoleAddress(&reader) }
        if let chain, let key {
            certificate = CertificateFiles(chain: chain, key: key)
        } else if chain != nil {
            reader.reportMissing(
                .http.tlsKeyFile, "is not set, but TLS_CERT_FILE is",
                "set it to the PEM file with the certificate's private key")
        } else if key != nil {
            reader.reportMissing(
                .http.tlsCertFile, "is not set, but TLS_KEY_FILE is",
                "set it to the PEM file with the certificate chain")
        } else if reader.value(.http.tlsRequired), reader.values[.http.trustedProxies] == nil {
            reader.refuse(
                .http.tlsRequired,
                "would refuse every request, because this gateway has no certificate",
                "set TLS_CERT_FILE and TLS_KEY_FILE, or TRUSTED_PROXIES if a proxy terminates TLS")
        }
        checkFiles(&reader)
    }

    private func checkFiles(_ reader: inout SettingReader) {
        do {
            if let certificate { _ = try ServerCertificate(certificate, now: SystemClocks().wall) }
        } catch {
            reader.refuse(
                error.concernsKey ? .http.tlsKeyFile : .http.tlsCertFile, error.text, error.advice)
        }
        do {
            if let caFile = reader.value(.http.tlsCAFile) {
                _ = try PEMFile.read(caFile).certificates()
            }
        } catch {
            reader.refuse(.http.tlsCAFile, error.text, error.advice)
        }
    }

    private static func readConsoleAddress(_ reader: inout SettingReader) -> HostPort? {
        guard reader.text(.http.consoleAddress) != nil else { return nil }
        guard reader.values[.node.type]?.text?.lowercased() == NodeType.all.rawValue else {
            reader.warn(
                .http.consoleAddress, "is ignored without NODE_TYPE=all",
                "open /-/console/ at LISTEN_ADDRESS")
            return nil
        }
        guard let address = reader.parse(.http.consoleAddress, as: .address(defaultPort: nil))
        else { return nil }
        if address.port == reader.values[.node.listenAddress]?.text.flatMap({ HostPort($0) })?.port
        {
            reader.refuse(
                .http.consoleAddress, "has the same port as the S3 API",
                "use another port, or remove it and open /-/console/")
        }
        return address
    }

    private static func readToken(_ reader: inout SettingReader) -> Redacted<String>? {
        guard let token = reader.text(.http.metricsToken) else { return nil }
        let advice = "`openssl rand -hex 32` generates a token"
        if token.utf8.count > tokenBytesMax || token.utf8.contains(where: { $0 < 33 || $0 > 126 }) {
            reader.refuse(
                .http.metricsToken, "is not a valid token",
                "use up to \(tokenBytesMax) printable ASCII characters without spaces; \(advice)")
        } else if token.utf8.count < tokenBytesAdvised {
            reader.warn(.http.metricsToken, "is short enough to be guessed", advice)
        }
        return Redacted(token)
    }

    private static func readProxies(_ reader: inout SettingReader) -> [IPRange] {
        let words = reader.words(.http.trustedProxies)
        guard words.count <= proxiesMax else {
            reader.refuse(
                .http.trustedProxies, "has \(words.count) entries",
                "use at most \(proxiesMax); a CIDR range covers many addresses")
            return []
        }
        return words.compactMap { word in
            guard let range = IPRange(word) else {
                reader.refuse(
                    .http.trustedProxies, "'\(word)' is not an IP address or a CIDR range",
                    "use a list such as 10.0.0.5,10.1.0.0/16,fd00::/8")
                return nil
            }
            if word.hasSuffix("/0") {
                reader.warn(
                    .http.trustedProxies, "\(word) lets every client forge its address",
                    "list only the addresses of your proxies")
            }
            return range
        }
    }
}

/// The TLS settings that `dstnode`'s commands read. No file that they name is opened here.
package struct ClientTLSSettings: Sendable {
    package let caFile: String?
    /// Of the local gateway.
    package let certificateFile: String?
    package let requiresTLS: Bool

    package init(_ sources: ConfigurationSources) {
        var reader = SettingReader(sources)
        caFile = reader.text(.http.tlsCAFile)
        certificateFile = reader.text(.http.tlsCertFile)
        requiresTLS = reader.value(.http.tlsRequired)
    }
}
