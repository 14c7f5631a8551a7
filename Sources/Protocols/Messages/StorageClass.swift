// An object's storage class is one of its stored headers, so whatever copies a head keeps it.
extension [ProtoNameValue] {
    package static let storageClassName = "x-amz-storage-class"

    /// `nil`: `STANDARD`.
    package var storageClass: String? {
        get { first { $0.name == Self.storageClassName }?.value }
        set {
            removeAll { $0.name == Self.storageClassName }
            guard let newValue else { return }
            append(.with { ($0.name, $0.value) = (Self.storageClassName, newValue) })
        }
    }
}
