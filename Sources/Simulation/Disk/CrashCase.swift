import Foundation

/// Identifies one simulated power cut, so that it can be replayed: the workload, the point in it,
/// and which unsynced changes survive.
///
/// A failing test prints it. With the environment variable `DST_CRASH` set to that text, the crash
/// tests run only this case.
package struct CrashCase: Equatable, Sendable, CustomStringConvertible {
    /// Has no slash. Includes the workload's seed, if it has one.
    package let workload: String
    /// The number of disk changes before the power cut.
    package let point: Int
    /// A variant of ``CrashVariants``, or a name.
    package let variant: String

    package init(_ workload: String, point: Int, variant: String) {
        precondition(!workload.contains("/"))
        self.workload = workload
        self.point = point
        self.variant = variant
    }

    package init(_ workload: String, point: Int, variant: [Int]) {
        self.init(
            workload, point: point,
            variant: variant.isEmpty ? "-" : variant.map(String.init).joined(separator: "."))
    }

    /// - Returns: `nil` if `text` is not a ``description``.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 2).map(String.init)
        guard parts.count == 3, let point = Int(parts[1]) else { return nil }
        self.init(parts[0], point: point, variant: parts[2])
    }

    package var description: String { "\(workload)/\(point)/\(variant)" }

    private static let wanted = ProcessInfo.processInfo.environment["DST_CRASH"]
        .flatMap { CrashCase($0) }

    /// Whether any case of the workload is to be run.
    package static func isWanted(workload: String) -> Bool {
        wanted == nil || wanted?.workload == workload
    }

    package static func isWanted(_ workload: String, point: Int) -> Bool {
        wanted == nil || wanted?.workload == workload && wanted?.point == point
    }

    package var isWanted: Bool { Self.wanted == nil || Self.wanted == self }

    /// Whether only one case is run. A test then must not require a minimum number of cases.
    package static var isReplay: Bool { wanted != nil }
}
