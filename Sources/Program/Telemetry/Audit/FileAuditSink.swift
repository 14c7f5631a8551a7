import Audit
import Core
import Synchronization

/// Audit records to a ``RotatingFile``, on a thread that may block.
package final class FileAuditSink: AuditSink {
    package let batchDelay = Duration.milliseconds(20)
    private let file: Mutex<RotatingFile>
    private let thread = DiskThread(name: "audit", jobCountMax: 1)

    package init(path: String, rotateBytes: Int, keep: Int) throws(RotatingFile.Failure) {
        file = Mutex(try RotatingFile(path: path, bytesMax: rotateBytes, keep: keep))
    }

    package func write(_ lines: ArraySlice<UInt8>) async throws(AuditSinkError) -> Int {
        do {
            return try await thread.run { try self.file.withLock { try $0.append(lines) } }
        } catch {
            throw AuditSinkError("\(error)")
        }
    }

    package func close() async throws(AuditSinkError) {
        defer { thread.stop() }
        do {
            try await thread.run { try self.file.withLock { try $0.sync() } }
        } catch {
            throw AuditSinkError("\(error)")
        }
    }
}
