import Access
import HTTPServer
import Messages
import S3

extension S3Request {
    /// The request's details that events report; `nil` if its catalogue commands need not carry
    /// any.
    func requester(of operation: S3Operation) -> ProtoRequester? {
        guard head.method != "GET", head.method != "HEAD" else { return nil }
        var requester = ProtoRequester()
        // Rules filter on the cause, including rules that are put while this request is in flight.
        switch operation {
        case .postObject: requester.cause = .post
        case .copyObject: requester.cause = .copy
        case .uploadPart, .uploadPartCopy: return nil
        default: break
        }
        guard authorizedBucket?.content(of: .namesRequesters) != nil else {
            return requester.cause == .unknown ? nil : requester
        }
        var principal = user ?? "anonymous"
        if case .iam(let caller, _) = grant.authorizer.context.principal { principal = caller.arn }
        requester.principal = principal.excerpt(ifOver: ChangeLogLimits.requesterTextBytesMax)
        (requester.address, requester.requestID) = (exchange.clientAddress, exchange.id)
        return requester
    }
}
