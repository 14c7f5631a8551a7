import Core

/// Shows the progress of one phase of a restore.
package protocol RestoreProgress: Sendable {
    init()
    /// Replaces the previous text.
    mutating func show(_ text: String)
    /// Prints a line that stays.
    static func note(_ text: String)
    /// Removes the last progress text.
    static func end()
}

/// Why a restore cannot continue, and the remedy.
struct RestoreError: Error, CustomStringConvertible {
    let description: String

    init(_ text: String) { description = text.printable }
}
