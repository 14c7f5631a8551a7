import Core
import ObjectStore
import S3

extension VersionID {
    /// Parses the version id that a request gives; `nil` if it gives none.
    ///
    /// - Parameter name: The query parameter's name, for the error.
    /// - Throws: `InvalidArgument`.
    package init?(
        requested text: String?, in bucket: BucketInfo, as name: String = "versionId"
    ) throws(S3Error) {
        guard let text else { return nil }
        guard let id = VersionID(text: text, in: bucket) else {
            throw .invalidArgument(
                name, text,
                text.isEmpty
                    ? "Version id cannot be the empty string" : "Invalid version id specified")
        }
        self = id
    }
}
