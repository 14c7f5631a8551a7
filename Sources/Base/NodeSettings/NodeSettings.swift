import Core

/// The value of every ``TypedSetting``. Each role gets it whole.
package struct NodeSettings: Sendable, Equatable {
    private struct Entry: Sendable, Equatable {
        let value: any Sendable & Equatable

        static func == (left: Self, right: Self) -> Bool {
            func matches<Value: Equatable>(_ value: Value) -> Bool {
                value == right.value as? Value
            }
            return matches(left.value)
        }
    }

    /// Only what differs from its default.
    private var entries: [Setting: Entry] = [:]

    /// `GARBAGE_GRACE` was given, if only with its default value.
    package var isGraceGiven: Bool = false

    /// The defaults.
    package init() {}

    /// A dictionary look-up: code that runs for every request keeps the result.
    package subscript<Value>(setting: TypedSetting<Value>) -> Value {
        get {
            guard let entry = entries[setting], let value = entry.value as? Value else {
                return setting.defaultValue
            }
            return value
        }
        set { entries[setting] = newValue == setting.defaultValue ? nil : Entry(value: newValue) }
    }

    package func milliseconds(_ setting: TypedSetting<Duration>) -> Int64 {
        Int64(self[setting].wholeMilliseconds)
    }

    /// The undo window that a new cluster begins with. An operator who sets `GARBAGE_GRACE` expects
    /// deleted data to be gone after it.
    package var newClusterUndoMilliseconds: Int64 {
        let hasGrace: Bool = isGraceGiven || entries[Setting.data.garbageGrace] != nil
        return milliseconds(.data.undoWindow) ?? (hasGrace ? 0 : UndoWindow.defaultMilliseconds)
    }

    /// - Returns: `nil` for `off`.
    package func milliseconds(_ setting: TypedSetting<Duration?>) -> Int64? {
        self[setting].map { Int64($0.wholeMilliseconds) }
    }
}
