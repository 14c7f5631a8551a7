import Foundation
import Messages
import S3

/// The parameters of MinIO's ListenBucketNotification.
package struct ListenRequest: Sendable {
    private(set) var rule = ProtoChangeRule()
    /// What is sent while there are no events, and how often.
    private(set) var keepAlive = (text: " ", seconds: ListenLimits.keepAliveSecondsMax)

    package init(_ query: S3Query) throws(S3Error) {
        func values(_ name: String) -> [String] {
            query.parameters.filter { $0.name == name }.map(\.value)
        }
        for name in ["prefix", "suffix", "ping"] where values(name).count > 1 {
            throw S3Error(.invalidArgument, "Cannot specify more than one \(name).")
        }
        rule.id = "Config"
        rule.kinds = try EventFormat.listen.kinds(of: values("events"))
        rule.prefix = Data(try Self.prefix(in: query).utf8)
        rule.suffix = try KeyFilter.suffix.bytes(of: query["suffix"] ?? "", in: .listen)
        guard let ping = query["ping"] else { return }
        guard let seconds = Int(ping), seconds > 0 else {
            throw .invalidArgument("ping", ping, "The ping must be a positive number of seconds.")
        }
        keepAlive = ("{\"Records\":null}\n", min(seconds, keepAlive.seconds))
    }

    /// Of all keys that the request can reveal.
    package static func prefix(in query: S3Query) throws(S3Error) -> String {
        let bytes = try KeyFilter.prefix.bytes(of: query["prefix"] ?? "", in: .listen)
        return String(decoding: bytes, as: UTF8.self)
    }
}
