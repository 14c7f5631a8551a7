import Core
import Messages
import ObjectStore
import S3

extension S3Operation {
    var continuesUpload: Bool {
        self == .uploadPart || self == .uploadPartCopy || self == .completeMultipartUpload
    }
}

/// Headers of CreateMultipartUpload that matter to the later requests of the upload. MinIO's SDKs
/// send a caller's headers with that request alone, or repeat them with every part.
extension S3Handler {
    /// The headers that are stored with a new upload.
    func headersToKeep(of request: S3Request) throws -> [ProtoNameValue] {
        // Refuses a malformed condition now, and not at the completion.
        _ = try WriteConditionHeaders(request.headers)
        return request.headers.filter {
            S3Operation.isInheritedByParts(header: $0.name)
                || WriteConditionHeaders.isOnETag($0.name)
        }.map { field in .with { ($0.name, $0.value) = field } }
    }

    /// A completion's own conditions, and those with which the upload was created.
    func conditions(ofCompletion request: S3Request) async throws -> WriteConditions {
        var headers = request.headers
        for kept in try await findUpload(request)?.policyHeaders ?? []
        where WriteConditionHeaders.isOnETag(kept.name) {
            guard headers[kept.name] ?? kept.value == kept.value else {
                throw S3Error(
                    .invalidRequest, "The upload was created with another value of \(kept.name).")
            }
            headers.append(kept.name, kept.value)
        }
        return WriteConditions(try WriteConditionHeaders(headers))
    }

    /// The request's headers without those that only repeat what its upload was created with, and
    /// so ask for nothing new.
    func headersBeyondUpload(of request: S3Request, _ operation: S3Operation) async throws
        -> S3Headers
    {
        func mayRepeat(_ name: String) -> Bool {
            if WriteConditionHeaders.isOnETag(name) { return operation != .completeMultipartUpload }
            // Each part needs the customer's key.
            return configuration.isLenient && S3Operation.isInheritedByParts(header: name)
                && name != CustomerKey.HeaderNames.object.algorithm
        }
        guard request.headers.contains(where: { mayRepeat($0.name) }) else {
            return request.headers
        }
        // Without the upload, the request can write nothing.
        let kept = try await findUpload(request)?.policyHeaders
        let ignoresACLs = request.grant.importedUser != nil
        return S3Headers(
            request.headers.filter { name, value in
                guard mayRepeat(name) else { return true }
                if ignoresACLs, name == "x-amz-acl" || name.hasPrefix("x-amz-grant-") {
                    return false
                }
                return kept?.contains { $0.name == name && $0.value == value } == false
            })
    }
}
