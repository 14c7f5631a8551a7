extension Array where Element: Sendable {
    /// Keeps the order. Runs at most `width` calls at a time, and stops at the first error.
    @discardableResult
    package func concurrentMap<Value: Sendable>(
        _ width: Int, _ transform: @escaping @Sendable (Element) async throws -> Value
    ) async throws -> [Value] {
        try await withThrowingTaskGroup(of: (Int, Value).self) { group in
            var results: [(Int, Value)] = []
            for (index, element) in enumerated() {
                if index >= width, let result = try await group.next() { results.append(result) }
                try Task.checkCancellation()
                group.addTask {
                    let value = try await transform(element)
                    return (index, value)
                }
            }
            for try await result in group { results.append(result) }
            return results.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }
}
