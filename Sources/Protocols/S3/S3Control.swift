/// The S3 Control API is not served. Its requests are refused with `MethodNotAllowed` in its own
/// error format, on which Terraform's AWS provider falls back to S3's bucket tagging.
extension S3RequestHead {
    /// The header tells such a request from one for a bucket or key named `v20180820`.
    package var isForS3Control: Bool {
        path.utf8.starts(with: "/v20180820/".utf8) && headers.has("x-amz-account-id")
    }
}

extension S3Error {
    /// The error document of the API that the request is for.
    package func document(for head: S3RequestHead, requestID: String) -> [UInt8] {
        guard head.isForS3Control else {
            return document(resource: head.path, requestID: requestID)
        }
        var xml = XMLWriter()
        xml.open("ErrorResponse")
        xml.open("Error")
        xml.element("Code", code.rawValue)
        xml.element(
            "Message", code == .methodNotAllowed ? "The S3 Control API is not supported." : message)
        xml.close("Error")
        xml.element("RequestId", requestID)
        xml.close("ErrorResponse")
        return xml.bytes
    }
}
