import Core
import Foundation

/// The output of commands: results on standard output, errors and progress on standard error.
package enum Terminal {
    static var isOutputInteractive: Bool { isatty(STDOUT_FILENO) == 1 }

    /// The width at which sentences are wrapped: the terminal's, within what is easy to read.
    static var columns: Int {
        var size = winsize()
        let isKnown = ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col >= 40
        return isKnown ? min(Int(size.ws_col), 100) : 80
    }

    /// Standard output is a pipe whose reader has exited.
    static var isOutputClosed: Bool {
        var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&output, 1, 0) > 0
    }

    package static func print(_ text: String) {
        write(escapingControls(text) + "\n", to: STDOUT_FILENO)
    }

    package static func printError(_ text: String) {
        write(escapingControls(text) + "\n", to: STDERR_FILENO)
    }

    /// Prints indented JSON with sorted keys, so that outputs can be compared.
    static func printJSON(_ value: some Encodable) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        print(String(decoding: try encoder.encode(value), as: UTF8.self))
    }

    /// Rewrites the progress line on a terminal. Prints nothing otherwise.
    package static func progress(_ text: String) {
        guard isatty(STDERR_FILENO) == 1 else { return }
        write("\r\u{1B}[K" + text, to: STDERR_FILENO)
    }

    /// Ends the line that ``progress(_:)`` keeps rewriting.
    package static func endProgress() { progress("") }

    /// Returns only if the operator agrees, for a command that has `--yes`.
    static func confirm(_ action: String) throws(CommandFailure) {
        guard isatty(STDIN_FILENO) == 1 else {
            throw CommandFailure("nothing was changed: run it again with --yes to \(action)")
        }
        printError("Type \"yes\" to \(action):")
        guard readLine()?.trimmingCharacters(in: .whitespaces).lowercased() == "yes" else {
            throw CommandFailure("cancelled: nothing was changed")
        }
    }

    /// Escapes control characters other than line feeds. The escapes are those of JSON, so JSON
    /// keeps its meaning.
    static func escapingControls(_ text: String) -> String {
        text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
            .map { String($0).printable }.joined(separator: "\n")
    }

    private static func write(_ text: String, to descriptor: Int32) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes {
                Foundation.write(descriptor, $0.baseAddress, $0.count)
            }
            if count <= 0 { return }
            bytes = bytes.dropFirst(count)
        }
    }
}
