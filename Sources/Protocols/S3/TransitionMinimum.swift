/// The size below which objects would not change their storage class. It has no effect here, but
/// Terraform waits until it reads back the value that it put.
package enum TransitionMinimum: String, Sendable {
    case standard = "all_storage_classes_128K"
    case variesByStorageClass = "varies_by_storage_class"

    /// - Throws: `InvalidRequest`.
    package init(_ headers: S3Headers) throws(S3Error) {
        let text =
            try headers.single("x-amz-transition-default-minimum-object-size")
            ?? Self.standard.rawValue
        guard let value = Self(rawValue: text) else {
            throw S3Error(
                .invalidRequest, "Invalid TransitionDefaultMinimumObjectSize found: \(text)")
        }
        self = value
    }
}
