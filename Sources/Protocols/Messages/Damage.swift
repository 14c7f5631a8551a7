extension ProtoDamage {
    /// Whether a part of the object has no good copy.
    package var isUnreadable: Bool {
        [.noCopy, .unavailable, .corrupt, .undecryptable].contains(self)
    }

    /// Whether the storage nodes' indexes cannot show it, so that a census must not clear it.
    package var needsReading: Bool { [.corrupt, .undecryptable, .badCopy].contains(self) }
}
