import IAM

/// Replaces stored policies that an earlier release translated wrongly from MinIO's language.
package protocol PolicyCorrections: Sendable {
    /// - Returns: `nil` if the stored document is right.
    func documents(for policy: IAMEntity, in account: IAMAccount) -> [String]?

    /// - Parameter user: The IAM user that has the key, if any.
    /// - Returns: `nil` if the stored document is right.
    func document(forKeyPolicy stored: [UInt8], of user: IAMEntity?) -> [UInt8]?
}
