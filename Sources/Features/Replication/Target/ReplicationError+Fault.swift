import S3Client

extension ReplicationError {
    /// - Parameter right: The policy actions that the request needs.
    init(_ fault: RemoteFault, needing right: String) {
        if let reason = fault.outage {
            self = .failed(reason)
        } else {
            var remedy = fault.status == 403 ? " (its key needs \(right))" : ""
            if fault.status != 403, fault.mentions("tagging") {
                remedy = " (if the store has no tags, set the target's option tags=omit)"
            }
            self = .refused("the target responded with \(fault.summary)\(remedy)")
        }
    }

    var reason: String {
        switch self {
        case .refused(let reason), .failed(let reason): reason
        }
    }
}

extension RemoteFault {
    /// These affect a whole bucket, or pass when the change is sent again.
    private static let retriedCodes: Set = [
        "NoSuchBucket", "QuotaExceeded", "XMinioAdminBucketQuotaExceeded", "AllAccessDisabled",
        "AccountProblem", "OperationAborted", "NoSuchUpload", "IncompleteBody",
        "RequestTimeTooSkewed",
    ]

    var refusesStorageClass: Bool {
        code == "InvalidStorageClass"
            || [400, 501].contains(status)
                && (mentions("storage-class") || mentions("storage class"))
    }

    /// A cause that does not lie in the object. Messages about credentials are left out, because
    /// some stores repeat the key in them.
    var outage: String? {
        if ["InvalidAccessKeyId", "SignatureDoesNotMatch"].contains(code) || status == 401
            || isDenied && (mentions("no such key:") || mentions("invalid signature"))
        {
            return "the target does not accept the credentials (\(status) \(code)): check its "
                + "secrets access-key and secret-key"
        }
        if code == "AuthorizationHeaderMalformed" || code == "InvalidRegion" {
            return "the target does not accept the region (\(code)): check its option region"
        }
        if (300..<400).contains(status) {
            return "the target redirects (HTTP \(status)), and redirects are not followed: use the "
                + "URL of its S3 API"
        }
        // An error page comes from a proxy. Its size limit concerns one object.
        let isErrorPage = code.isEmpty && hasBody && status != 413
        guard isTransient || status == 200 || isErrorPage || Self.retriedCodes.contains(code) else {
            return nil
        }
        return "the target responded with \(summary)"
    }
}
