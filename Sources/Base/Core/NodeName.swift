/// How a process with all roles derives the names of its nodes from its `NODE_ID`.
package enum NodeName {
    /// The longest `NODE_ID` that fits unchanged in front of `-coordinator`.
    package static let machineLengthMax: Int = 52

    /// A long name ends in its checksum, so that it stays unique.
    package static func shortened(_ name: String, atMost length: Int = machineLengthMax) -> String {
        guard name.count > length else { return name }
        let checksum: String = Hex.encode(CRC32C.of(Array(name.utf8)).bigEndianBytes)
        return "\(name.prefix(length - checksum.count - 1))-\(checksum)"
    }
}
