import Core
import Foundation

/// Progress on standard error: one line of a terminal, or a line every ten seconds in a log.
struct ProgressLine: Sendable {
    private static let logInterval = Duration.seconds(10)

    private let isTerminal = isatty(STDERR_FILENO) == 1
    private var loggedAt = ContinuousClock.now

    mutating func show(_ text: String) {
        if isTerminal {
            // A line that wraps cannot be rewritten.
            Terminal.progress(String(text.printable.prefix(Self.columns - 1)))
        } else if loggedAt.duration(to: .now) >= Self.logInterval {
            loggedAt = .now
            Terminal.printError(text.printable)
        }
    }

    /// Prints a line that stays.
    static func note(_ text: String) {
        Terminal.endProgress()
        Terminal.printError(text.printable)
    }

    private static var columns: Int {
        var size = winsize()
        let isKnown = ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
        return isKnown ? Int(size.ws_col) : 80
    }
}
