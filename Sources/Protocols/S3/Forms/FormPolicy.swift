import Core

/// What the signer of a form allows its sender to upload ("POST Policy", Amazon S3 API Reference).
package struct FormPolicy: Sendable {
    struct Condition: Sendable {
        /// In lower case, without the `$`.
        let field: String
        let value: String
        let isPrefix: Bool
    }

    let expiration: WallTime
    let conditions: [Condition]
    package let size: FileSizeRange

    /// Fields that need no condition. `x-ignore-` fields are not part of a ``PostForm``.
    private static let exempt: Set<String> = [
        "policy", "signature", "awsaccesskeyid", "x-amz-signature",
    ]

    /// Checks the expiration, that every condition holds, and that every field has a condition.
    ///
    /// - Parameter bucket: The one in the URL, which outranks a field of that name.
    /// - Throws: `AccessDenied`.
    package func check(_ form: PostForm, bucket: String, now: WallTime) throws(S3Error) {
        guard now.milliseconds < expiration.milliseconds else {
            throw Self.violation("Policy expired.")
        }
        var fields = form.fields
        fields["bucket"] = bucket
        for condition in conditions where !condition.holds(for: fields[condition.field] ?? "") {
            throw Self.violation("Policy Condition failed: \(condition.text)")
        }
        let covered = Self.exempt.union(conditions.map(\.field))
        // A checksum can only make the upload fail, and the signer cannot know it.
        let extra = fields.keys.filter {
            !covered.contains($0) && ChecksumAlgorithm(headerName: $0) == nil
        }
        guard extra.isEmpty else {
            throw Self.violation("Extra input fields: \(extra.sorted().joined(separator: ", "))")
        }
    }

    private static func violation(_ reason: String) -> S3Error {
        S3Error(.accessDenied, "Invalid according to Policy: \(reason)")
    }
}

extension FormPolicy.Condition {
    /// Compares bytes, because keys that Unicode calls equivalent are different objects.
    fileprivate func holds(for given: String) -> Bool {
        guard isPrefix else { return given.utf8.elementsEqual(value.utf8) }
        guard field == "content-type" else { return given.utf8.starts(with: value.utf8) }
        // Browsers go by the last type of a list, so `image/png,text/html` is no image.
        return given.utf8.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
            .allSatisfy { $0.drop(while: HeaderParameters.isSpace).starts(with: value.utf8) }
    }

    /// For messages, which reach the audit log: without what may be a secret.
    fileprivate var text: String {
        let isSecret = field == "x-amz-security-token" || field.contains("-customer-key")
        let parts = [isPrefix ? "starts-with" : "eq", "$" + field, isSecret ? "<redacted>" : value]
        return "[\(parts.map(JSONValue.quoted).joined(separator: ", "))]"
    }
}

/// The sizes that a form's file may have, both ends included.
package struct FileSizeRange: Equatable, Sendable {
    private(set) var bytesMin = 0
    private(set) var bytesMax = Limits.partBytesMax

    /// Any size that one request can upload.
    package init() {}

    mutating func narrow(from first: Int, through last: Int) {
        bytesMin = max(bytesMin, first)
        bytesMax = min(bytesMax, last)
    }

    /// - Parameter bytes: The file has at least so many.
    package func check(atLeast bytes: Int) throws(S3Error) {
        guard bytes > bytesMax else { return }
        throw S3Error(
            .entityTooLarge,
            details: [("ProposedSize", "\(bytes)"), ("MaxSizeAllowed", "\(bytesMax)")])
    }

    /// - Parameter bytes: The file has at most so many.
    package func check(atMost bytes: Int) throws(S3Error) {
        guard bytes < bytesMin else { return }
        throw S3Error(
            .entityTooSmall, "Your proposed upload is smaller than the minimum allowed size.",
            details: [("ProposedSize", "\(bytes)"), ("MinSizeAllowed", "\(bytesMin)")])
    }
}
