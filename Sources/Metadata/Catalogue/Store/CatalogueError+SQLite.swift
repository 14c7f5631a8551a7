import SQLite

extension CatalogueError {
    /// Runs `body`, and reports its failure as one of the file at `path`.
    static func at<Value>(
        _ path: String, _ body: () throws -> Value
    ) throws(CatalogueError) -> Value {
        do {
            return try body()
        } catch let error as SQLiteError {
            throw StoreFile.translate(error, path: path)
        } catch let error as CatalogueError {
            throw error
        } catch {
            throw .failed(path: path, detail: "\(error)")
        }
    }

    package var isDamage: Bool { if case .damaged = self { true } else { false } }
}
