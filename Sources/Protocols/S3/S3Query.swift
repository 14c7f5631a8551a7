/// The parameters of a query, decoded, in the order sent.
package struct S3Query: Sendable {
    package struct Parameter: Equatable, Sendable {
        package let name: String
        /// Empty both for `?acl` and for `?acl=`: S3 makes no difference.
        package let value: String
        /// Part of a presigned URL's signature, as SDKs spell it. It selects nothing.
        package var isOfSignature = false
    }

    package internal(set) var parameters: [Parameter]

    /// - Throws: `InvalidURI` for a broken percent code, text that is not UTF-8, or too many.
    package init(_ raw: String, countMax: Int = S3Limits.queryCountMax) throws(S3Error) {
        guard !raw.isEmpty else {
            parameters = []
            return
        }
        parameters = try raw.withBytes { bytes in
            Result { () throws(S3Error) in try Self.parse(bytes, countMax: countMax) }
        }.get()
    }

    private static func parse(_ bytes: TextBytes, countMax: Int) throws(S3Error) -> [Parameter] {
        var parameters: [Parameter] = []
        parameters.reserveCapacity(8)
        var start = 0
        while start < bytes.count {
            let end = bytes.position(of: UInt8(ascii: "&"), from: start)
            let part = bytes.part(start..<end)
            start = end + 1
            if part.isEmpty { continue }
            guard parameters.count < countMax else {
                throw S3Error(.invalidURI, "The query has too many parameters.")
            }
            let mark = part.position(of: UInt8(ascii: "="))
            let (name, value) = (part.part(..<mark), part.part(min(mark + 1, part.count)...))
            parameters.append(
                Parameter(
                    name: try text(name), value: try text(value), isOfSignature: isOfSignature(name)
                ))
        }
        return parameters
    }

    private static func isOfSignature(_ name: TextBytes) -> Bool {
        name.equals("X-Amz-Algorithm") || name.equals("X-Amz-Credential")
            || name.equals("X-Amz-Date") || name.equals("X-Amz-Expires")
            || name.equals("X-Amz-SignedHeaders") || name.equals("X-Amz-Signature")
    }

    private static func text(_ bytes: TextBytes) throws(S3Error) -> String {
        if bytes.position(of: UInt8(ascii: "%")) == bytes.count,
            bytes.position(of: UInt8(ascii: "+")) == bytes.count
        {
            return bytes.text
        }
        guard let decoded = PercentCoding.decode(bytes, plusIsSpace: true),
            let text = String(validatingUTF8Bytes: decoded)
        else { throw S3Error(.invalidURI) }
        return text
    }

    package subscript(name: String) -> String? {
        parameters.withUnsafeBufferPointer { parameters in
            for index in parameters.indices where parameters[index].name.equals(ascii: name) {
                return parameters[index].value
            }
            return nil
        }
    }

    package func has(_ name: String) -> Bool { self[name] != nil }

    /// It carries a signature of either version.
    var isPresigned: Bool { has("X-Amz-Algorithm") || has("AWSAccessKeyId") && has("Signature") }

    package var isEmpty: Bool { parameters.isEmpty }
}
