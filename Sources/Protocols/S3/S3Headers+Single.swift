extension S3Headers {
    /// The value of a header that may be sent once; `nil` for an empty one too.
    ///
    /// - Throws: `InvalidArgument` if it is repeated, since ignoring one would drop a guarantee.
    func single(_ name: String) throws(S3Error) -> String? {
        var found: String?
        for field in fields where field.name.equals(ascii: name) {
            guard found == nil else {
                throw .invalidArgument(name, field.value, "The header \(name) is repeated.")
            }
            found = field.value.trimmingSpaces
        }
        return found?.isEmpty == false ? found : nil
    }
}
