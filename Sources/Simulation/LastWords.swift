import CTasks

/// A precondition that fails in a world ends the process, and the seed must not go with it.
package enum LastWords {
    /// Where `body` crashes, `line` goes to standard error, before the backtrace. Not to be nested.
    package static func say<Value>(
        _ line: String, ifFatal body: () throws -> Value
    ) rethrows -> Value {
        try (line + "\n").withCString { line in
            dst_last_words(line)
            defer { dst_last_words(nil) }
            return try body()
        }
    }
}
