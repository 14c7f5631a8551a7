import Core
import Foundation
import Logging
import NodeSettings

/// Sends all logs of the process to standard error.
package enum LoggingSetup {
    private static let queue = LogQueue(.standardError) { count in
        var logger = Logger(label: "log")
        // The lost lines may have been errors, so LOG_LEVEL does not hide this one.
        logger.logLevel = .warning
        logger.warning(
            "log lines dropped: the output was stalled or failing", metadata: ["lines": "\(count)"])
    }

    package static var droppedLineCount: Int { queue.droppedLineCount }

    /// Once per process, before the first logger is made.
    package static func bootstrap(level: Logger.Level, format: LogDeclarations.Format) {
        // Inspected now, before the node opens a file that could take a closed descriptor's number.
        _ = (LineStream.standardOutput, LineStream.standardError)
        // A closed pipe or a file size limit is a write error, not the end of the process.
        signal(SIGPIPE, SIG_IGN)
        signal(SIGXFSZ, SIG_IGN)
        atexit { LoggingSetup.flush() }
        let format = lineFormat(format)
        let clocks = SystemClocks()
        LoggingSystem.bootstrap { label in
            LineLogHandler(
                label: label, format: format, level: level, clocks: clocks,
                output: { queue.append($0) })
        }
    }

    /// Waits briefly for buffered lines: the last one says why the node exits.
    package static func flush() { queue.flush(within: .seconds(2)) }

    private static func lineFormat(
        _ format: LogDeclarations.Format
    ) -> LineLogHandler.Format {
        switch format {
        case .text: return .text
        case .json: return .json
        case .auto: break
        }
        if isatty(STDERR_FILENO) == 1 { return .text }
        let stream = ProcessInfo.processInfo.environment["JOURNAL_STREAM"]
        return isStream(stream, STDERR_FILENO) ? .journal : .json
    }

    /// Whether the device and inode in `JOURNAL_STREAM` (systemd.exec(5)) are those of
    /// `descriptor`, which may have been redirected since systemd set the variable.
    static func isStream(_ named: String?, _ descriptor: Int32) -> Bool {
        guard let named else { return false }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return false }
        return named == "\(status.st_dev):\(status.st_ino)"
    }
}
