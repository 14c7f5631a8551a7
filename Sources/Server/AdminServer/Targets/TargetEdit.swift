import AdminAPI
import Core
import Delivery
import EventSinks
import Foundation
import Messages
import S3

/// Applies a request to a target's definition, with the checks that all types share. Pure.
struct TargetEdit {
    private static let urlBytesMax = 2_048

    private(set) var record: ProtoTarget
    private(set) var secrets: [String: String]
    private(set) var generatedSecret: String?
    /// Whether anything changes that a probe would test.
    private(set) var changesConnection = false

    var definition: TargetDefinition { TargetDefinition(record, secrets: secrets) }

    /// - Parameter stored: For a new target, only its name and time.
    init(_ change: TargetChange, to stored: TargetDefinition, newSecret: () -> String)
        throws(S3Error)
    {
        (record, secrets) = (stored.record, stored.secrets)
        try setIdentity(change)
        try setConnection(change)
        try setLimits(change)
        if record.type == .webhook, secrets[WebhookSignature.secretName] == nil {
            generatedSecret = newSecret()
            secrets[WebhookSignature.secretName] = generatedSecret
        }
    }

    private static func require(_ holds: Bool, _ message: String) throws(S3Error) {
        if !holds { throw S3Error(.invalidRequest, message) }
    }

    private mutating func setIdentity(_ change: TargetChange) throws(S3Error) {
        guard record.revision == 0 else {
            return try Self.require(
                change.type == nil || change.type?.stored == record.type,
                "A target's type cannot change. Add another target.")
        }
        let (name, most) = (record.name, ChangeLogLimits.targetNameBytesMax)
        try Self.require(
            (1...most).contains(name.utf8.count) && name.first != "-"
                && name.allSatisfy {
                    $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0))
                },
            "A target's name has 1 to \(most) letters, digits, - and _, and does not begin with -.")
        guard let type = change.type, change.url != nil else {
            throw S3Error(.invalidRequest, "A new target needs a type and a URL.")
        }
        record.type = type.stored
        record.queueBytesMax = ChangeLogLimits.queueBytesDefault
    }

    private mutating func setConnection(_ change: TargetChange) throws(S3Error) {
        let before = definition
        var options = record.optionsByName
        for name in Set(change.unset ?? []).sorted() {
            let removed = options.removeValue(forKey: name) ?? secrets.removeValue(forKey: name)
            try Self.require(
                removed != nil, "The target has no option or secret '\(name.prefix(64).printable)'."
            )
        }
        record.url = change.url ?? record.url
        record.caCertificates = change.caCertificates ?? record.caCertificates
        try checkURL()
        let isRedirected =
            (record.url, record.caCertificates) != (before.record.url, before.record.caCertificates)
        // The signing secret is never sent.
        let exposed = secrets.keys.filter {
            change.secrets?[$0] == nil && $0 != WebhookSignature.secretName
        }
        try Self.require(
            !isRedirected || exposed.isEmpty || change.keepSecrets == true,
            "With this URL or CA, another server could receive the stored secrets "
                + "(\(exposed.sorted().joined(separator: ", "))). Give them again, remove them "
                + "with --unset, or add --keep-secrets.")
        secrets.merge(change.secrets ?? [:]) { $1 }
        options.merge(change.options ?? [:]) { $1 }
        record.options = options.sorted { $0.key < $1.key }.map { name, value in
            .with { ($0.name, $0.value) = (name, value) }
        }
        changesConnection =
            isRedirected || record.options != before.record.options
            || secrets.contains { before.secrets[$0.key] != $0.value }
            || (change.unset ?? []).contains { $0 != WebhookSignature.secretName }
    }

    private func checkURL() throws(S3Error) {
        let url = record.url
        try Self.require(
            (1...Self.urlBytesMax).contains(url.utf8.count)
                && url.utf8.allSatisfy { (0x21...0x7E).contains($0) },
            "A URL has 1 to \(Self.urlBytesMax) ASCII characters, without spaces.")
        try Self.require(
            !url.split { "/?#".contains($0) }.prefix(2).contains { $0.contains("@") },
            "The URL must not contain credentials. Give them with --secret-file or --secret-env.")
    }

    private mutating func setLimits(_ change: TargetChange) throws(S3Error) {
        func text(_ range: ClosedRange<UInt64>) -> String {
            "from \(ByteSize.format(Int(range.lowerBound))) to "
                + ByteSize.format(Int(range.upperBound))
        }
        if let accounts = change.accounts {
            record.accounts = Set(accounts).subtracting([UserName.builtIn]).sorted()
        }
        if let rate = change.bytesPerSecond {
            let range = MigrationStart.bytesPerSecondRange
            try Self.require(
                rate == 0 || record.type == .s3, "Only an s3 target has a bandwidth limit.")
            try Self.require(
                rate == 0 || range.contains(rate),
                "The bandwidth limit must be \(text(range)) a second.")
            record.bytesPerSecond = rate
        }
        if let bytes = change.queueLimitBytes {
            let range = ChangeLogLimits.queueBytes
            try Self.require(range.contains(bytes), "The queue limit must be \(text(range)).")
            record.queueBytesMax = bytes
        }
    }
}

extension TargetType {
    package var stored: ProtoTargetType {
        switch self {
        case .webhook: .webhook
        case .nats: .nats
        case .redis: .redis
        case .kafka: .kafka
        case .s3: .s3
        }
    }
}

extension ProtoTarget {
    var optionsByName: [String: String] { Dictionary(options.map { ($0.name, $0.value) }) { $1 } }
}
