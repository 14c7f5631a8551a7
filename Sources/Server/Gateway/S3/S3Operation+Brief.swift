import S3

extension S3Operation {
    /// Whether the operation takes so little CPU time that it may run on an event loop. A GET
    /// qualifies because a streamed body is read only when the response is sent.
    func isBrief(_ headers: S3Headers) -> Bool {
        switch self {
        case .getObject, .headObject, .headBucket: return true
        case .deleteObject: return !headers.has(MinIOExtensions.forceDeleteHeader)
        case .putObject:
            guard !headers.has("transfer-encoding"),
                let length = headers["content-length"].flatMap({ Int($0) })
            else { return false }
            return length <= GatewayLimits.eventLoopBodyBytesMax
        default: return false
        }
    }
}
