import ArgumentParser
import Core
import NodeConfiguration

extension HostPort {
    /// Reads `host:port`, or an `http://` or `https://` URL without a path.
    init(argument: String) throws {
        var text = Substring(argument.trimmed)
        var port = Self.defaultPort
        for (scheme, standard) in [("http://", 80), ("https://", 443)] where text.hasPrefix(scheme)
        {
            text = text.dropFirst(scheme.count).dropLast(text.hasSuffix("/") ? 1 : 0)
            port = standard
        }
        guard let address = HostPort(text, defaultPort: port) else {
            throw ValidationError(
                "'\(argument.printable)' is not an address; use host:port or https://host:port")
        }
        self = address
    }
}
