import Core
import Logging

/// The audit log and the node's own log.
package struct LogDeclarations: Sendable {
    package enum Overflow: String, Sendable, CaseIterable { case drop, block }
    package enum Format: String, Sendable, CaseIterable { case auto, text, json }

    package let auditLog = Setting(
        "AUDIT_LOG", default: "stdout", roles: [.gateway],
        "Where the audit log goes: stdout, off, the absolute path of a file, or an http:// or "
            + "https:// URL that receives batches.")
    package let auditReads = TypedSetting<Bool>(
        "AUDIT_READS", .boolean, default: "false", "true also audits successful reads and listings."
    )
    package let auditOverflow = TypedSetting<Overflow>(
        "AUDIT_OVERFLOW", .choice(), default: "drop",
        "What happens when the audit buffer is full: drop discards and counts new records; block "
            + "holds requests back, then answers SlowDown.")
    package let auditBuffer = TypedSetting<Int>(
        "AUDIT_BUFFER", .size(min: 64 << 10), default: "16MiB",
        "Memory for audit records that the sink has not taken yet.")
    package let auditRotateSize = TypedSetting<Int>(
        "AUDIT_ROTATE_SIZE", .size(min: 1 << 10), default: "100MiB",
        "Size at which the audit file is rotated.")
    package let auditRotateKeep = TypedSetting<Int>(
        "AUDIT_ROTATE_KEEP", .integer(1...1000), default: "10",
        "Number of rotated audit files to keep.")
    package let auditToken = TypedSetting<Redacted<String>?>(
        "AUDIT_TOKEN", .bearerToken, traits: [.secret],
        "Bearer token for the HTTP endpoint of AUDIT_LOG.")
    package let level = TypedSetting<Logger.Level>(
        "LOG_LEVEL",
        .choice(aliases: ["warn": .warning, "err": .error, "crit": .critical, "fatal": .critical]),
        default: "info", "trace, debug, info, notice, warning (or warn), error or critical.")
    package let format = TypedSetting<Format>(
        "LOG_FORMAT", .choice(), default: "auto",
        "text, json, or auto: text on a terminal and in the journal, JSON otherwise.")
}
