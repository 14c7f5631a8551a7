import Audit
import Core

/// Audit records to standard output, a named pipe or a device.
package struct StreamAuditSink: AuditSink {
    /// A reader that takes nothing for this long counts as a sink error.
    static let stallTime = Duration.seconds(1)

    package let batchDelay = Duration.milliseconds(20)
    private let stream: LineStream
    private let name: String
    private let thread = DiskThread(name: "audit", jobCountMax: 1)

    /// - Parameter name: For error messages.
    package init(_ stream: LineStream, name: String) {
        self.stream = stream
        self.name = name
    }

    package func write(_ lines: ArraySlice<UInt8>) async throws(AuditSinkError) -> Int {
        let count: Int
        do {
            count = try await thread.run { try stream.write(lines, within: Self.stallTime) }
        } catch {
            throw AuditSinkError("cannot write to \(name): \(error)")
        }
        guard count > 0 else { throw AuditSinkError("\(name) is not being read") }
        return count
    }

    package func close() async throws(AuditSinkError) {
        defer { thread.stop() }
        let isFlushed = try? await thread.run { stream.flush(within: Self.stallTime) }
        guard isFlushed == true else { throw AuditSinkError("\(name) is not being read") }
    }
}
