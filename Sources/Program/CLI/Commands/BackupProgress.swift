import Core
import Foundation
import Synchronization

/// Shows how far a backup's files are: on one line of a terminal, or as occasional lines in a log.
final class BackupProgress: Sendable {
    private let verb: String
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let lastShown = Mutex(ContinuousClock.now)

    init(_ verb: String) { self.verb = verb }

    func show(_ subject: some CustomStringConvertible, _ done: Int, of total: Int) {
        let pause: Duration = isTerminal ? .milliseconds(100) : .seconds(10)
        let isDue = lastShown.withLock { last in
            guard done == total || last.duration(to: .now) >= pause else { return false }
            last = .now
            return true
        }
        guard isDue else { return }
        let text =
            "\(verb) \(subject): \(ByteSize.format(done)) of \(ByteSize.format(total)) "
            + "(\(Int(Double(done) * 100 / Double(max(1, total))))%)"
        if isTerminal { Terminal.progress(text) } else { Terminal.complain(text) }
    }
}
