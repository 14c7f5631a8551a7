import Core
import Wire

/// HTTPS, trusted proxies, the console and the token of `/metrics`.
package struct HTTPSettings: Sendable, Equatable {
    /// `nil`: the port serves no HTTPS.
    package var certificate: CertificateFiles?
    package var requiresTLS = false
    package var caFile: String?
    package var trustedProxies: [IPRange] = []
    package var allowsCustomerKeysOverHTTP = false
    package var allowsSignatureV2 = false
    package var servesConsole = true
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
        let isRequired = reader.flag(.tlsRequired) ?? false
        let allowsCustomerKeys = reader.flag(.customerKeysOverHTTP) ?? false
        let allowsVersion2 = reader.flag(.signatureV2) ?? false
        let hasConsole = reader.flag(.console) ?? true
        let chain = reader.text(.tlsCertFile)
        let key = reader.text(.tlsKeyFile)
        caFile = reader.text(.tlsCAFile)
        guard role == .gateway else { return }
        trustedProxies = proxies
        requiresTLS = isRequired
        allowsCustomerKeysOverHTTP = allowsCustomerKeys
        allowsSignatureV2 = allowsVersion2
        servesConsole = hasConsole
        if hasConsole { consoleAddress = Self.readConsoleAddress(&reader) }
        if let chain, let key {
            certificate = CertificateFiles(chain: chain, key: key)
        } else if chain != nil {
            reader.miss(
                .tlsKeyFile, "is not set, but TLS_CERT_FILE is",
                "set it to the PEM file with the certificate's private key")
        } else if key != nil {
            reader.miss(
                .tlsCertFile, "is not set, but TLS_KEY_FILE is",
                "set it to the PEM file with the certificate chain")
        } else if isRequired, reader.values[.trustedProxies] == nil {
            reader.refuse(
                .tlsRequired, "would refuse every request, because this gateway has no certificate",
                "set TLS_CERT_FILE and TLS_KEY_FILE, or TRUSTED_PROXIES if a proxy terminates TLS")
        }
        checkFiles(&reader)
    }

    private func checkFiles(_ reader: inout SettingReader) {
        do {
            if let certificate { _ = try ServerCertificate(certificate, now: SystemClocks().wall) }
        } catch {
            reader.refuse(error.concernsKey ? .tlsKeyFile : .tlsCertFile, error.text, error.advice)
        }
        do {
            if let caFile { _ = try PEMFile.read(caFile).certificates() }
        } catch {
            reader.refuse(.tlsCAFile, error.text, error.advice)
        }
    }

    private static func readConsoleAddress(_ reader: inout SettingReader) -> HostPort? {
        guard reader.text(.consoleAddress) != nil else { return nil }
        guard reader.values[.nodeType]?.text?.lowercased() == NodeType.all.rawValue else {
            reader.warn(
                .consoleAddress, "is ignored without NODE_TYPE=all",
                "open /-/console/ at LISTEN_ADDRESS")
            return nil
        }
        guard let address = reader.address(.consoleAddress, defaultPort: nil) else { return nil }
        if address.port == reader.values[.listenAddress]?.text.flatMap({ HostPort($0) })?.port {
            reader.refuse(
                .consoleAddress, "has the same port as the S3 API",
                "use another port, or remove it and open /-/console/")
        }
        return address
    }

    private static func readToken(_ reader: inout SettingReader) -> Redacted<String>? {
        guard let token = reader.text(.metricsToken) else { return nil }
        let advice = "`openssl rand -hex 32` generates a token"
        if token.utf8.count > tokenBytesMax || token.utf8.contains(where: { $0 < 33 || $0 > 126 }) {
            reader.refuse(
                .metricsToken, "is not a valid token",
                "use up to \(tokenBytesMax) printable ASCII characters without spaces; \(advice)")
        } else if token.utf8.count < tokenBytesAdvised {
            reader.warn(.metricsToken, "is short enough to be guessed", advice)
        }
        return Redacted(token)
    }

    private static func readProxies(_ reader: inout SettingReader) -> [IPRange] {
        let words = reader.words(.trustedProxies)
        guard words.count <= proxiesMax else {
            reader.refuse(
                .trustedProxies, "has \(words.count) entries",
                "use at most \(proxiesMax); a CIDR range covers many addresses")
            return []
        }
        return words.compactMap { word in
            guard let range = IPRange(word) else {
                reader.refuse(
                    .trustedProxies, "'\(word)' is not an IP address or a CIDR range",
                    "use a list such as 10.0.0.5,10.1.0.0/16,fd00::/8")
                return nil
            }
            if word.hasSuffix("/0") {
                reader.warn(
                    .trustedProxies, "\(word) lets every client forge its address",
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
        caFile = reader.text(.tlsCAFile)
        certificateFile = reader.text(.tlsCertFile)
        requiresTLS = reader.flag(.tlsRequired) ?? false
    }
}
