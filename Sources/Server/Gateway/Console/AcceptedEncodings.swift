/// The weights that `Accept-Encoding` gives to content codings (RFC 9110, section 12.5.3).
struct AcceptedEncodings {
    private var weights: [Substring: Double] = [:]

    /// - Parameter elements: The header's list, without white space. Malformed ones are ignored.
    init(_ elements: [String]) {
        for element in elements {
            let parts = element.lowercased().split(
                separator: ";", maxSplits: 1, omittingEmptySubsequences: false)
            let parameter = parts.count == 2 ? parts[1] : "q=1"
            guard parameter.hasPrefix("q="), let weight = Double(parameter.dropFirst(2)),
                (0...1).contains(weight)
            else { continue }
            weights[parts[0] == "x-gzip" ? "gzip" : parts[0]] = weight
        }
    }

    var prefersGzip: Bool {
        guard let gzip = weight(of: "gzip"), gzip > 0 else { return false }
        return gzip >= weight(of: "identity") ?? 0
    }

    var allowsIdentity: Bool { weight(of: "identity") != 0 }

    private func weight(of coding: Substring) -> Double? { weights[coding] ?? weights["*"] }
}
