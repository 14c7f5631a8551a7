import Foundation

/// Assertions that tests check and nodes do not. `assert` cannot do that, since tests link the
/// modules of the release binary.
package enum Invariant {
    /// Tests/Unit/CTestDefaults sets the variable.
    private static let isChecked: Bool = getenv("DST_TESTS") != nil

    package static func check(
        _ holds: @autoclosure () -> Bool, _ message: StaticString = "",
        file: StaticString = #fileID, line: UInt = #line
    ) {
        guard isChecked, !holds() else { return }
        FileHandle.standardError.write(Data("\(file):\(line): Assertion failed: \(message)\n".utf8))
        abort()
    }
}
