import CSQLite

extension SQLiteConnection {
    /// Runs a scan in key order. Where the keys came in random order, each page is a separate read,
    /// so the pages that follow are requested together.
    package func readingAhead<Value, Failure>(
        _ body: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        control(DST_FCNTL_READ_AHEAD, 1)
        defer { control(DST_FCNTL_READ_AHEAD, 0) }
        return try body()
    }

    /// From the main file, since the connection was opened.
    package var pagesRead: Int { Int(control(DST_FCNTL_PAGES_READ, 0)) }

    /// The VFS accepts these operations for every open file.
    @discardableResult
    private func control(_ operation: Int32, _ argument: Int32) -> Int32 {
        var value: Int32 = argument
        sqlite3_file_control(handle, "main", operation, &value)
        return value
    }
}
