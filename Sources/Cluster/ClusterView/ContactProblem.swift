import Wire

/// Why a node has no contact with the coordinators, for operators.
package struct ContactProblem: Hashable, Sendable, ExpressibleByStringInterpolation {
    package let text: String
    /// ``text`` without the socket errors.
    package let brief: String

    init(text: String, brief: String) {
        self.text = text
        self.brief = brief
    }

    package init(stringLiteral text: String) { self.init(text: text, brief: text) }

    init(_ error: WireError, at address: String) {
        text = "\(address): " + "\(error)".replacing("(\(address): ", with: "(")
        brief = if case .unreachable = error { "\(address) is unreachable" } else { text }
    }

    init(joining problems: some Sequence<ContactProblem>) {
        let sorted: [ContactProblem] = problems.sorted { $0.text < $1.text }
        text = sorted.map(\.text).joined(separator: "; ")
        brief = sorted.map(\.brief).joined(separator: "; ")
    }
}
