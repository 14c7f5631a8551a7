/// The limits of an upload by an HTML form.
package enum FormLimits {
    /// Everything before the file's first byte, boundaries and part headers included (S3: 20 KB).
    /// Also the fields once `${filename}` has been replaced in them.
    package static let leadingBytesMax = 20 << 10
    /// Everything after the file's last byte. It is checked and discarded, not buffered.
    package static let trailingBytesMax = 1 << 20
    /// The headers of one part.
    static let partHeaderBytesMax = 4 << 10
    /// RFC 2046, section 5.1.1.
    static let boundaryBytesMax = 70
    /// The document, its conditions, and one condition.
    static let policyDepthMax = 3
}
