/// Differs whenever a SQLite database may hold other rows: it was written to, or replaced.
struct DatabaseVersion: Equatable {
    private let path: String
    private let file: FileIdentity
    private let bytesWritten: Int

    /// - Returns: `nil` where there is no such file.
    init?(path: String) {
        guard let file = FileIdentity(path: path) else { return nil }
        let path = Paths.absolute(path)
        (self.path, self.file) = (path, file)
        bytesWritten = SimulatedFiles.state.withLock {
            $0.bytesWritten(to: path) + $0.bytesWritten(to: path + "-wal")
        }
    }
}
