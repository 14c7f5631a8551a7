/// Limits of the change log that both gateways and the catalogue check.
package enum ChangeLogLimits {
    package static let targetsMax = 64
    package static let targetNameBytesMax = 64
    /// Of a serialized ``ProtoTarget``.
    package static let targetBytesMax = 32 << 10
    /// For all queues of one target in one range.
    package static let queueBytesDefault: UInt64 = 64 << 20
    package static let queueBytes: ClosedRange<UInt64> = (16 << 10)...(4 << 30)
    package static let watchQueueBytes: UInt64 = 1 << 20
    package static let watchesPerRangeMax = 64
    package static let watchLifetimeMillisecondsMax: UInt32 = 600_000
    package static let consumersPerRangeMax = 2_000
    /// Of one kind in one bucket, like the next two.
    package static let consumersMax = 16
    package static let rulesMax = 100
    package static let documentBytesMax = 64 << 10
    package static let ruleIDBytesMax = 255
    package static let optionsBytesMax = 4 << 10
    package static let requesterTextBytesMax = 256
    /// In a page, and in an acknowledgement.
    package static let recordsMax = 1_000
    /// Refused records that one consumer keeps.
    package static let failedRecordsMax = 1_000
    package static let failureBytesMax = 512
    package static let remoteVersionBytesMax = 1_024
    package static let waitMillisecondsMax: UInt32 = 30_000

    /// With a small queue limit, a consumer keeps one refused record for each 2 KiB of it.
    package static func failedRecordsMax(queueBytes: UInt64) -> UInt64 {
        min(UInt64(failedRecordsMax), queueBytes / (2 << 10))
    }
}

extension ProtoChangeKind {
    package static let creations: [Self] = [.put, .post, .copy, .completeUpload]
    /// The changes to a version that replication follows.
    package static let edits: [Self] = [.putTags, .deleteTags, .putRetention, .putLegalHold]

    /// Its bit in ``ProtoChangeRule/kinds``.
    package var bit: UInt32 { 1 << rawValue }
}

extension Sequence<ProtoChangeKind> {
    package var bits: UInt32 { reduce(0) { $0 | $1.bit } }
}

extension ProtoConsumer {
    package var address: ProtoConsumerAddress { .with { ($0.bucket, $0.id) = (bucket, spec.id) } }
}
