import Core
import Foundation
import Synchronization

/// Writes whole lines to a descriptor whose reader may be slow, stalled or gone.
///
/// The audit log and the node's log often share one pipe or socket, as under systemd or `2>&1`.
/// Both then write through one of these, so that their lines never interleave. A write to a file
/// or a terminal can still block, so each calls it from a thread of its own.
///
/// `O_NONBLOCK` is not set, because it would apply to every process that shares the descriptor.
/// Instead, a write follows a successful `poll` and is at most `PIPE_BUF` long.
package final class LineStream: Sendable {
    struct Failure: Error, Equatable, CustomStringConvertible {
        let code: Int32
        var description: String { String(cString: strerror(code)).lowercased() }
    }

    private struct State {
        /// The rest of a partly written line, which is written before anything else.
        var backlog: [UInt8] = []
        var isDraining = false
    }

    package static let standardOutput = inherited(STDOUT_FILENO)
    package static let standardError = inherited(STDERR_FILENO)

    /// Inherited descriptors lack `FD_CLOEXEC`. With it, the descriptor was closed at start and its
    /// number now belongs to something that this process opened.
    private static func inherited(_ descriptor: Int32) -> LineStream {
        LineStream(descriptor: fcntl(descriptor, F_GETFD) == 0 ? descriptor : -1)
    }

    private let descriptor: Int32
    private let writeBytesMax: Int
    private let state = Mutex(State())
    private let drainThread = DiskThread(name: "log-drain", jobCountMax: 1)

    /// - Parameter descriptor: Stays open. Writes to -1 fail with `EBADF`.
    package init(descriptor: Int32) {
        self.descriptor = descriptor
        var status = stat()
        let isFile = fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        writeBytesMax = isFile ? .max : Int(PIPE_BUF)
    }

    package func hasSameDestination(as other: Int32) -> Bool {
        var ours = stat()
        var theirs = stat()
        return fstat(descriptor, &ours) == 0 && fstat(other, &theirs) == 0
            && (ours.st_dev, ours.st_ino) == (theirs.st_dev, theirs.st_ino)
    }

    /// Writes whole lines from the start of `lines`, and waits for the first to be taken.
    ///
    /// - Returns: The number of bytes taken; 0 if the time ran out.
    func write(_ lines: ArraySlice<UInt8>, within limit: Duration) throws(Failure) -> Int {
        let deadline = ContinuousClock.now + limit
        repeat {
            let count = try state.withLock { state throws(Failure) in
                try writeAvailable(lines, &state)
            }
            if count > 0 { return count }
        } while waitUntilWritable(deadline)
        return 0
    }

    /// - Returns: `false` if the time ran out with a backlog that could still be written.
    @discardableResult
    func flush(within limit: Duration) -> Bool {
        let deadline = ContinuousClock.now + limit
        while state.withLock({ (try? writeBacklog(&$0)) == false }) {
            guard waitUntilWritable(deadline) else { return false }
        }
        return true
    }

    private func writeAvailable(
        _ lines: ArraySlice<UInt8>, _ state: inout State
    ) throws(Failure) -> Int {
        var rest = lines
        do {
            while !rest.isEmpty, try writeBacklog(&state) {
                // Whole lines if they fit, which keeps them apart from other processes' too.
                let lineFeed = UInt8(ascii: "\n")
                let end =
                    rest.prefix(writeBytesMax).lastIndex(of: lineFeed)
                    ?? rest.firstIndex(of: lineFeed) ?? rest.endIndex - 1
                let count = try writeOnce(rest[...end])
                guard count > 0 else { break }
                let begun = rest.dropFirst(count - 1).firstIndex(of: lineFeed) ?? end
                state.backlog = Array(rest[...begun].dropFirst(count))
                rest = rest[(begun + 1)...]
            }
        } catch {
            // After progress, the next call reports the failure.
            if rest.count == lines.count { throw error }
        }
        if !state.backlog.isEmpty { startDraining(&state) }
        return lines.count - rest.count
    }

    /// - Returns: Whether the backlog is empty now.
    private func writeBacklog(_ state: inout State) throws(Failure) -> Bool {
        while !state.backlog.isEmpty {
            let count = try writeOnce(state.backlog[...])
            guard count > 0 else { return false }
            state.backlog.removeFirst(count)
        }
        return true
    }

    /// - Returns: 0 if the write would block.
    private func writeOnce(_ bytes: ArraySlice<UInt8>) throws(Failure) -> Int {
        guard descriptor >= 0 else { throw Failure(code: EBADF) }
        guard isWritable(withinMilliseconds: 0) else { return 0 }
        let (count, code) = bytes.prefix(writeBytesMax).withUnsafeBytes {
            (Foundation.write(descriptor, $0.baseAddress, $0.count), errno)
        }
        guard count >= 0 || code == EINTR || code == EAGAIN else { throw Failure(code: code) }
        return max(0, count)
    }

    private func startDraining(_ state: inout State) {
        guard !state.isDraining else { return }
        state.isDraining = drainThread.offer { [self] in
            // Ends once the backlog is written or the descriptor fails.
            while self.state.withLock({ state in
                state.isDraining = (try? writeBacklog(&state)) == false
                return state.isDraining
            }) {
                _ = isWritable(withinMilliseconds: 1000)
            }
        }
    }

    /// - Returns: `false` if the deadline has passed.
    private func waitUntilWritable(_ deadline: ContinuousClock.Instant) -> Bool {
        let remaining = deadline - .now
        guard remaining > .zero else { return false }
        _ = isWritable(withinMilliseconds: Int32(clamping: remaining.wholeMilliseconds + 1))
        return true
    }

    /// Also true after an error, which the write then reports.
    private func isWritable(withinMilliseconds timeout: Int32) -> Bool {
        var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        return poll(&request, 1, timeout) > 0
    }
}
