import Core
import Foundation
import Raft

/// The errors of ``RaftLog``, each with the response that it requires from the caller.
package enum RaftLogError: Error, Hashable, Sendable {
    /// No free space for another segment; what the failed call wrote so far is harmless. The caller
    /// compacts the groups' logs with `truncate` (which needs no new segment), then repeats the
    /// whole call.
    case full
    /// Data that was once durable has changed. The node does not start: its log is lost, and it
    /// rejoins as a new member.
    case corrupt(file: String, offset: Int, what: String)
    /// Written by a newer version. The node does not start.
    case unsupportedVersion(file: String, version: Int)
    /// The disk failed. The process stops, because the disk's contents are unknown after a failed
    /// sync.
    case failed(DiskError)
    /// An earlier call failed. Handled like ``failed(_:)``.
    case poisoned
    /// The entries were compacted; the first that remains is `first`. The caller sends a snapshot.
    case compacted(RangeID, first: LogIndex)
}

extension RaftLogError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .full: "no free space for another log segment"
        case .corrupt(let file, let offset, let what):
            "\(file) is corrupt at offset \(offset): \(what)"
        case .unsupportedVersion(let file, let version):
            "\(file) has format version \(version), which this binary does not support"
        case .failed(let error): "\(error)"
        case .poisoned: "an earlier disk operation failed"
        case .compacted(let range, let first): "entries of \(range) before \(first) were compacted"
        }
    }
}

/// A system call failed.
package struct DiskError: Error, Hashable, Sendable {
    package enum Operation: String, Hashable, Sendable {
        case list, create, open, read, write, sync, truncate, remove, syncDirectory
    }
    package let operation: Operation
    package let file: String
    /// The `errno` value.
    package let code: Int32

    package init(_ operation: Operation, file: String, code: Int32) {
        self.operation = operation
        self.file = file
        self.code = code
    }
}

extension DiskError: CustomStringConvertible {
    package var description: String {
        let verb = operation == .syncDirectory ? "sync the directory" : operation.rawValue
        return "cannot \(verb) \(file): \(String(cString: strerror(code)))"
    }
}

/// Runs `body`, and wraps a disk error in ``RaftLogError/failed(_:)``.
func attempt<Value>(_ body: () throws(DiskError) -> Value) throws(RaftLogError) -> Value {
    do { return try body() } catch { throw .failed(error) }
}
