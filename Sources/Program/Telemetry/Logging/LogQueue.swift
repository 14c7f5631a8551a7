import Core
import Foundation
import Synchronization

/// Buffers log lines for one thread that writes them. A thread that logs never touches the output:
/// a pipe, a terminal and a file on a hung disk can all block.
final class LogQueue: Sendable {
    static let bytesMax = 1 << 20

    private struct State {
        var waiting: [UInt8] = []
        /// Includes the lines being written.
        var byteCount = 0
        var isDraining = false
        var droppedLines = 0
        var reportedLines = 0
    }

    private let stream: LineStream
    private let reportDropped: @Sendable (Int) -> Void
    private let state = Mutex(State())
    private let thread = DiskThread(name: "log", jobCountMax: 1)

    /// - Parameter reportDropped: Given the number of lines lost, once the output works again.
    init(_ stream: LineStream, reportDropped: @escaping @Sendable (Int) -> Void) {
        self.stream = stream
        self.reportDropped = reportDropped
    }

    deinit { thread.stop() }

    /// Lines that were dropped because the buffer was full or the write failed.
    var droppedLineCount: Int { state.withLock { $0.droppedLines } }

    /// - Parameter line: Without a line feed.
    func append(_ line: String) {
        state.withLock { state in
            let count = line.utf8.count + 1
            guard state.byteCount + count <= Self.bytesMax else { return state.droppedLines += 1 }
            state.waiting.append(contentsOf: line.utf8)
            state.waiting.append(UInt8(ascii: "\n"))
            state.byteCount += count
            if !state.isDraining { state.isDraining = thread.offer { self.drain() } }
        }
    }

    /// - Returns: `false` if the time ran out with lines still buffered.
    @discardableResult
    func flush(within limit: Duration) -> Bool {
        let deadline = ContinuousClock.now + limit
        while state.withLock({ $0.isDraining }) {
            guard ContinuousClock.now < deadline else { return false }
            usleep(1000)
        }
        return true
    }

    private func drain() {
        while let lines = take() {
            let lost = write(lines)
            let unreported = state.withLock { state -> Int in
                state.byteCount -= lines.count
                state.droppedLines += lost
                // The report is a log line too, and needs space.
                guard lost == 0, state.byteCount <= Self.bytesMax / 2 else { return 0 }
                defer { state.reportedLines = state.droppedLines }
                return state.droppedLines - state.reportedLines
            }
            if unreported > 0 { reportDropped(unreported) }
        }
    }

    private func take() -> [UInt8]? {
        state.withLock { state in
            state.isDraining = !state.waiting.isEmpty
            return state.isDraining ? exchange(&state.waiting, with: []) : nil
        }
    }

    /// Waits for as long as the reader stalls.
    ///
    /// - Returns: The number of lines lost to an error, such as a closed pipe or a full disk.
    private func write(_ lines: [UInt8]) -> Int {
        var rest = lines[...]
        while !rest.isEmpty {
            guard let count = try? stream.write(rest, within: .seconds(60)) else {
                return rest.count { $0 == UInt8(ascii: "\n") }
            }
            rest = rest.dropFirst(count)
        }
        stream.flush(within: .seconds(60))
        return 0
    }
}
