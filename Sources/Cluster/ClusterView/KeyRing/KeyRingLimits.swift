/// Bounds of the key ring.
package enum KeyRingLimits {
    /// Values in one gateway's `ENCRYPTION_KEY`.
    package static let valuesMax = 8
    /// A rotation adds two. A full ring can still be wrapped under new values, any number of times.
    package static let keysMax = 2_048
    static let slotsMax = 16
    /// Rings that no gateway has merged yet.
    static let othersMax = 8
    /// How many of those rings may be copies from storage nodes. The rest is reserved for an
    /// operator's command.
    static let offeredMax = 4
    package static let fileBytesMax = 2 << 20
}
