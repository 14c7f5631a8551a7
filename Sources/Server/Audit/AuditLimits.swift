import Core

/// The bounds of the audit log. docs/operate/audit-log.md states them.
package enum AuditLimits {
    /// Below the 16 KiB at which Docker splits a line, and journald's 48 KiB.
    static let lineBytesMax = 16_000
    /// One write to the sink; well below the 1 MiB that proxies commonly accept.
    static let batchBytesMax = 256 << 10
    /// Bucket names, access keys and other short client text.
    static let nameBytesMax = 64
    /// Holds the longest path and name of an IAM entity.
    static let arnBytesMax = 680
    /// The issuer or subject of a web identity token.
    static let claimBytesMax = 255
    /// Why a request was allowed or denied.
    static let reasonBytesMax = 200
    /// The path of a request that names no valid bucket and key.
    static let pathBytesMax = 256
    /// Longer text in place of an identifier may be a secret: a UUID has 36 characters, a
    /// generated secret key 40.
    static let identifierBytesMax = 36
    /// Admin responses up to this size are searched for the id of what was created.
    static let adminResponseBytesMax = 4 << 10
    /// How long a request waits for buffer space under `AUDIT_OVERFLOW=block`.
    package static let blockTime = Duration.seconds(5)
    /// How long a stopping gateway waits for the sink.
    package static let flushTime = Duration.seconds(3)
    /// How often a wait checks its condition.
    static let pollInterval = Duration.milliseconds(20)
    static let retryDelays = Backoff(from: .milliseconds(100), to: .seconds(5))
    /// Attempts at a batch whose content the sink rejects, under `AUDIT_OVERFLOW=drop`.
    static let rejectionsMax = 3
    /// The least time between two warnings of one kind.
    static let warningInterval = Duration.seconds(60)
}
