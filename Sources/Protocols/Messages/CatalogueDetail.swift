/// The details of catalogue failures that gateways act on.
///
/// From feature version 7, a result has a typed field beside each. Before it, gateways match these
/// texts. Replicas remember results, so a replay of the log must produce the same texts.
package enum CatalogueDetail {
    /// With `invalidBucketState`: an import has a version that the bucket cannot hold yet.
    package static let neverVersioned: String = "the bucket has never been versioned"

    /// With `tooMany`: the cluster's space for documents is used up.
    package static let documentsFull: String = "bytes in policies and bucket settings"

    /// Names the part for which the completion of a multipart upload is refused.
    package static func part(_ number: UInt32) -> String { "part \(number)" }

    /// The number in a ``part(_:)``, or 0 if there is none.
    package static func partNumber(in detail: String) -> Int {
        Int(detail.drop { !$0.isNumber }) ?? 0
    }
}
