/// The headers of GetObjectAttributes.
package struct AttributeParameters: Sendable {
    package enum Attribute: String, Sendable {
        case etag = "ETag"
        case checksum = "Checksum"
        case parts = "ObjectParts"
        case storageClass = "StorageClass"
        case size = "ObjectSize"
    }

    private var attributes: Set<Attribute> = []
    /// Parts are listed after this number.
    package let partMarker: Int
    /// 0...1,000.
    package let partLimit: Int

    /// - Throws: `InvalidArgument`; `InvalidRequest` where no attribute is named.
    package init(_ headers: S3Headers) throws(S3Error) {
        let marker = "x-amz-part-number-marker"
        partMarker = try ListParameters.number(headers[marker], named: marker) ?? 0
        let limit = try ListParameters.number(headers["x-amz-max-parts"], named: "x-amz-max-parts")
        partLimit = min(limit ?? .max, S3Limits.pageMax)
        for field in headers where field.name == "x-amz-object-attributes" {
            for name in field.value.split(separator: ",") {
                guard let attribute = Attribute(rawValue: String(name).trimmingSpaces) else {
                    throw .invalidArgument(
                        field.name, field.value, "Invalid attribute name specified.")
                }
                attributes.insert(attribute)
            }
        }
        guard !attributes.isEmpty else {
            throw S3Error(
                .invalidRequest, "The x-amz-object-attributes header is missing or empty.")
        }
    }

    package func has(_ attribute: Attribute) -> Bool { attributes.contains(attribute) }
}
