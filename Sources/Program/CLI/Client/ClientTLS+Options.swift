import HTTPTransport
import NIOSSL
import NodeConfiguration
import Wire

/// The CAs that flags and the environment name.
extension ClientTLS {
    static let flagHelp =
        "PEM file of a private CA to trust for HTTPS. Default: TLS_CA_FILE, else AWS_CA_BUNDLE."

    init(caFile flag: String?, environment: [String: String]) throws {
        self.init()
        let path =
            flag?.trimmed ?? LocalNode.tls(environment).caFile ?? environment["AWS_CA_BUNDLE"]
        if let path { try trust(path) }
    }

    /// - Returns: `nil` unless the URL is an `https://` one.
    init?(for url: String, caFile flag: String?, environment: [String: String]) throws {
        guard url.hasPrefix("https://") else { return nil }
        try self.init(caFile: flag, environment: environment)
    }

    /// For the gateway that shares this environment. It is reached at its listen address, which
    /// its certificate need not name; and its own file makes a self-signed certificate trusted.
    func forLocalGateway(_ environment: [String: String]) throws -> ClientTLS {
        var local = self
        local.verifiesName = false
        if let path = LocalNode.tls(environment).certificateFile { try local.trust(path) }
        return local
    }

    mutating func trust(_ path: String) throws {
        do {
            privateCAs += try PEMFile.read(path).certificates()
        } catch {
            throw CommandFailure("cannot load the trusted certificates: \(error)")
        }
    }
}
