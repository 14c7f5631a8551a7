/// The destination of audit records. ``AuditLog`` makes one call at a time.
package protocol AuditSink: Sendable {
    /// How long records are collected before they are written together.
    var batchDelay: Duration { get }

    /// Writes whole lines from the start of `lines`.
    ///
    /// - Returns: The number of bytes written, which covers at least one line.
    /// - Throws: If no line is known to be written. The same lines are offered again.
    func write(_ lines: ArraySlice<UInt8>) async throws(AuditSinkError) -> Int

    /// Called once, after the last write.
    func close() async throws(AuditSinkError)
}

/// Why a sink did not accept records.
package struct AuditSinkError: Error, Equatable, CustomStringConvertible {
    package let description: String
    /// The sink works but refuses this content, so a retry is unlikely to succeed.
    package let isRejection: Bool

    package init(_ description: String, isRejection: Bool = false) {
        self.description = description
        self.isRejection = isRejection
    }
}
