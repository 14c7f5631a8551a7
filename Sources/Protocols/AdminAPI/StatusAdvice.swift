/// Writes and recognizes the lines among ``ClusterReport/problems`` that say what to do.
///
/// Both prefixes are part of the protocol: released gateways mark advice in no other way, and
/// released clients match them.
package enum StatusAdvice {
    private static let nextPrefix: String = "next: "
    private static let conditionPrefix: String = "if "

    package static func next(_ step: String) -> String { nextPrefix + step }

    /// - Parameter text: Completes "if": a condition, and the step to take then.
    package static func conditional(_ text: String) -> String { conditionPrefix + text }

    /// - Returns: `nil` if the line is not advice.
    package static func step(in line: String) -> String? {
        if line.hasPrefix(nextPrefix) { return String(line.dropFirst(nextPrefix.count)) }
        return line.hasPrefix(conditionPrefix) ? line : nil
    }
}
