import Messages
import S3

/// How a notification rule names its target. Regions and AWS accounts are ignored.
struct TargetARN: Sendable {
    let text: String
    let format: EventFormat
    private let name: String
    /// `nil` in AWS's forms.
    private let type: String?

    private static let types: [ProtoTargetType: String] = [
        .webhook: "webhook", .nats: "nats", .redis: "redis", .kafka: "kafka",
    ]

    init(_ text: String) throws(S3Error) {
        let malformed = S3Error.invalidArgument(
            "ARN", text, "The ARN is not well formed. Write arn:dstorage:sqs::NAME:TYPE.")
        var parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        if parts.count == 7, parts[2] == "lambda", parts[5] == "function" { parts.remove(at: 5) }
        guard parts.count == 6, parts[0] == "arn", ["sqs", "sns", "lambda"].contains(parts[2])
        else { throw malformed }
        switch parts[1] {
        case "dstorage", "minio": (name, type) = (parts[4], parts[5])
        case "aws": (name, type) = (parts[5], nil)
        default: throw malformed
        }
        self.text = text
        format = parts[1] == "minio" ? .minio : .s3
    }

    /// - Parameter targets: Those that the bucket's owner may use.
    func target(among targets: [ProtoTarget]) throws(S3Error) -> ProtoTarget {
        // MinIO takes a name from the end of an environment variable, and has `_` for none.
        let alias = format != .minio ? nil : name == "_" ? type : name.lowercased()
        // The name that `MINIO_NOTIFY_` variables give it.
        let declared = type.map { "minio-\($0)" + (name == "_" ? "" : "-\(name)") }
        let fitting = targets.filter { Self.types[$0.type].map { type ?? $0 == $0 } == true }
        let names = [name, alias, format == .minio ? declared : nil]
        guard let found = names.compactMap({ name in fitting.first { $0.name == name } }).first
        else {
            throw .invalidArgument(
                "ARN", text,
                "Unable to validate the destination \(text.excerpt()): the bucket's account has "
                    + "no event target of that name and type. Ask an administrator to check "
                    + "`dstnode target list`.")
        }
        return found
    }
}
