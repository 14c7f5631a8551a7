import CTasks

/// Prints a line if the process crashes, so that a failed precondition in a run still reports its
/// seed.
package enum CrashMessage {
    /// If `body` crashes, writes `line` to standard error before the backtrace. Calls must not
    /// nest.
    package static func write<Value>(
        _ line: String, ifCrashing body: () throws -> Value
    ) rethrows -> Value {
        try (line + "\n").withCString { line in
            dst_last_words(line)
            defer { dst_last_words(nil) }
            return try body()
        }
    }
}
