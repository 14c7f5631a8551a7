import Core
import Delivery
import Foundation
import HTTPTransport
import Messages
import NIOSSL

/// A definition whose names fit its schema. No error repeats a value, which may be a secret.
struct SinkSettings: Sendable {
    private static let optionBytesMax = 512
    private static let remoteTextMax = 400

    let timeout: Duration
    private let definition: TargetDefinition
    private let schema: EventSinkSchema

    init(_ definition: TargetDefinition, _ schema: EventSinkSchema) throws(InvalidTarget) {
        let options = definition.record.options.map { ($0.name, $0.value) }
        for (name, _) in options where schema.secrets.contains(where: { $0.name == name }) {
            throw InvalidTarget("\(name) is a secret: set it with --secret-file or --secret-env")
        }
        try Self.check(options, schema.options, kind: "option")
        try Self.check(definition.secrets.sorted(by: <), schema.secrets, kind: "secret")
        for (name, value) in options
        where value.utf8.count > Self.optionBytesMax || value.printable != value {
            throw InvalidTarget(
                "the option \(name) must be at most \(Self.optionBytesMax) bytes of printable text")
        }
        guard let timeout = DurationText.parse(definition.option("timeout") ?? "10s"),
            (.seconds(1) ... .seconds(120)).contains(timeout)
        else { throw InvalidTarget("the option timeout must be a duration from 1s to 2m") }
        self.timeout = timeout
        self.definition = definition
        self.schema = schema
    }

    private static func check(
        _ given: [(String, String)], _ fields: [EventSinkSchema.Field], kind: String
    ) throws(InvalidTarget) {
        let known = fields.map(\.name)
        var seen: Set<String> = []
        for (name, value) in given {
            guard known.contains(name) else {
                throw InvalidTarget(
                    "unknown \(kind) \(name.prefix(64).printable): this type of target takes "
                        + known.joined(separator: ", "))
            }
            guard seen.insert(name).inserted else {
                throw InvalidTarget("the \(kind) \(name) is given twice")
            }
            guard !value.allSatisfy(\.isWhitespace), !value.utf8.contains(0) else {
                throw InvalidTarget("the \(kind) \(name) is empty or contains a NUL byte")
            }
        }
        for field in fields where field.isRequired && !seen.contains(field.name) {
            throw InvalidTarget("the \(kind) \(field.name) is required (\(field.summary))")
        }
    }

    var url: String { definition.record.url }

    var invalidURL: InvalidTarget {
        InvalidTarget(
            url.contains("@")
                ? "the URL contains credentials: set them with --secret-file or --secret-env"
                : "the URL must have the form \(schema.url)")
    }

    var timedOut: String { "no response within \(DurationText.format(timeout))" }

    var caCertificates: String? {
        definition.record.caCertificates.isEmpty ? nil : definition.record.caCertificates
    }

    func option(_ name: String) -> String? { definition.option(name) }

    func secret(_ name: String) -> String? {
        definition.secrets[name]?.trimmingCharacters(in: .newlines)
    }

    func integer(_ name: String, in range: ClosedRange<Int>) throws(InvalidTarget) -> Int? {
        guard let text = option(name) else { return nil }
        guard let value = Int(text), range.contains(value) else {
            throw InvalidTarget(
                "the option \(name) must be a number from \(range.lowerBound) to "
                    + "\(range.upperBound)")
        }
        return value
    }

    func choice(_ name: String, of choices: [String]) throws(InvalidTarget) -> String? {
        guard let value = option(name)?.lowercased() else { return nil }
        guard choices.contains(value) else {
            throw InvalidTarget(
                "the option \(name) must be one of \(choices.joined(separator: ", "))")
        }
        return value
    }

    func login() throws(InvalidTarget) -> (user: String, password: String)? {
        switch (option("user"), secret("password")) {
        case (nil, nil): nil
        case (let user?, let password?): (user, password)
        default: throw InvalidTarget("set both the option user and the secret password, or neither")
        }
    }

    /// - Returns: `nil` unless `isSecure`.
    func tls(isSecure: Bool) throws(InvalidTarget) -> TLSConfiguration? {
        let (chain, key) = (secret("client-certificate"), secret("client-key"))
        guard isSecure else {
            if caCertificates == nil, chain == nil, key == nil { return nil }
            throw InvalidTarget(
                "certificates are given, but the URL's scheme does not use TLS: \(schema.url)")
        }
        var client = ClientTLS()
        if let caCertificates {
            client.privateCAs = try Self.certificates(caCertificates, in: "the CA file")
        }
        var tls = client.configuration
        if chain == nil, key == nil { return tls }
        guard let chain, let key else {
            throw InvalidTarget("set both client-certificate and client-key, or neither")
        }
        tls.certificateChain = try Self.certificates(chain, in: "client-certificate").map {
            .certificate($0)
        }
        guard let parsed = try? NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem) else {
            throw InvalidTarget("client-key contains no unencrypted PEM private key")
        }
        tls.privateKey = .privateKey(parsed)
        // Without the system's CAs, creating a context reads no files.
        var identity = tls
        identity.trustRoots = .certificates([])
        guard (try? NIOSSLContext(configuration: identity)) != nil else {
            throw InvalidTarget(
                "client-key is not the key of the first certificate in client-certificate")
        }
        return tls
    }

    private static func certificates(
        _ pem: String, in name: String
    ) throws(InvalidTarget) -> [NIOSSLCertificate] {
        guard !pem.utf8.contains(0),
            let parsed = try? NIOSSLCertificate.fromPEMBytes(Array(pem.utf8)), !parsed.isEmpty
        else { throw InvalidTarget("\(name) contains no valid PEM certificate") }
        return parsed
    }

    /// Makes a server's or a library's words fit to show: one short line without secrets.
    func sanitized(_ text: some StringProtocol) -> String {
        let redacted = definition.secrets.keys.compactMap(secret).reduce(String(text)) {
            $0.replacingOccurrences(of: $1, with: "[secret]")
        }
        return String(redacted.unicodeScalars.prefix(Self.remoteTextMax)).printable
    }
}
