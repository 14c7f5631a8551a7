import Core
import Foundation
import Synchronization

/// Shows how far a backup's files are: on one line of a terminal, or as occasional lines in a log.
final class BackupProgress: Sendable {
    private let verb: String
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let lastShown = Mutex(ContinuousClock.now)
    private let timeLeft = Mutex((subject: "", estimate: TimeLeft()))

    init(_ verb: String) { self.verb = verb }

    func show(
        _ subject: some CustomStringConvertible, _ done: Int, of total: Int,
        as format: (Int) -> String = { ByteSize.format($0) }
    ) {
        let name: String = subject.description
        let left: String = timeLeft.withLock {
            if $0.subject != name { $0 = (name, TimeLeft()) }
            return $0.estimate.text(for: total - done)
        }
        let pause: Duration = isTerminal ? .milliseconds(100) : .seconds(10)
        let isDue = lastShown.withLock { last in
            guard done == total || last.duration(to: .now) >= pause else { return false }
            last = .now
            return true
        }
        guard isDue else { return }
        let text =
            "\(verb) \(subject): \(format(done)) of \(format(total)) "
            + "(\(Int(Double(done) * 100 / Double(max(1, total))))%)\(left)"
        if isTerminal { Terminal.progress(text) } else { Terminal.printError(text) }
    }
}
