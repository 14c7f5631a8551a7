/// How long removed versions are kept (`UNDO_WINDOW`), in milliseconds. 0 means off.
package enum UndoWindow {
    package static let defaultMilliseconds: Int64 = 3 * 86_400_000
    package static let millisecondsMax: Int64 = 365 * 86_400_000
    /// What ``parse(_:)`` accepts, for messages.
    package static let rule: String = "a duration from 1s to 365d, such as 3d, or off"

    package static func parse(_ text: String) -> Int64? {
        if text.lowercased() == "off" { return 0 }
        guard let duration = DurationText.parse(text) else { return nil }
        let window = Int64(duration.wholeMilliseconds)
        return isValid(window) ? window : nil
    }

    package static func isValid(_ milliseconds: Int64) -> Bool {
        milliseconds == 0 || (1000...millisecondsMax).contains(milliseconds)
    }

    package static func format(_ milliseconds: Int64) -> String {
        milliseconds == 0 ? "off" : DurationText.format(.milliseconds(milliseconds))
    }
}
