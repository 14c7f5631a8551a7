/// One mistake in a declaration.
package struct ProvisionProblem: Error, Equatable, CustomStringConvertible {
    package let text: String
    package let advice: String
    /// Such as `buckets[2].quota.size`; empty for the whole document.
    package let path: String
    /// From 1; 0 if unknown.
    package let line: Int

    package init(_ text: String, _ advice: String, path: String = "", line: Int = 0) {
        self.text = text
        self.advice = advice
        self.path = path
        self.line = line
    }

    package var description: String { (path.isEmpty ? "" : "\(path): ") + "\(text); \(advice)" }
}
