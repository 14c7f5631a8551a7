import Access
import Core
import HTTPServer
import ObjectStore
import S3

/// Charges requests to an account's limits, and refuses those that exceed one.
extension GatewayContext {
    /// Counts the request for `account`. Call it only when the sender has proved to belong to the
    /// account, or has been allowed to use its bucket.
    ///
    /// - Throws: `SlowDown`.
    func admit(_ exchange: Exchange, for account: String, isTransfer: Bool = false) throws(S3Error)
    {
        guard let ticket = ticket(exchange, account, isTransfer), let limit = ticket.admit()
        else { return }
        throw refuse(exchange, ticket, by: limit)
    }

    /// Counts an authorized anonymous request for the bucket's owner. An object's ACL or tags may
    /// still deny it, so a read counts only once the object has passed its check.
    func admitAnonymous(_ request: S3Request, isTransfer: Bool) throws(S3Error) {
        guard let owner = request.authorizedBucket?.owner,
            let ticket = ticket(request.exchange, owner, isTransfer)
        else { return }
        if let limit = request.readsObject ? ticket.expectedRefusal : ticket.admit() {
            throw refuse(request.exchange, ticket, by: limit)
        }
        guard request.readsObject else { return }
        request.read { [check = request.objectCheck] in check($0) && ticket.admit() == nil }
    }

    /// Runs the operation of a request that has a ticket.
    func throttled<Value>(
        _ request: S3Request, _ ticket: AccountTicket, _ body: (S3Request) async throws -> Value
    ) async throws -> Value {
        let exchange: Exchange = request.exchange
        if let transfer = ticket.transfer(isCopy: request.source != nil) {
            request.updateCaller { $0.transfer = transfer }
        }
        do {
            return try await body(request)
        } catch ObjectStoreError.slowDown(.shareInUse) where !Task.isCancelled {
            throw refuse(exchange, ticket, by: .bandwidth)
        } catch {
            guard let limit = ticket.refusal else { throw error }
            throw refuse(exchange, ticket, by: limit)
        }
    }

    /// - Parameter subject: The account, as the status and the audit log name it.
    func recordExceeded(_ limit: AccountLimit, of subject: String, _ exchange: Exchange) {
        guard exchange.exceededLimit == nil else { return }
        let reason = "\(subject) has reached its limit on \(limit.rawValue)"
        exchange.exceededLimit = reason
        limiter?.countRefusal(by: limit)
        refusals?.record(.accountLimit(subject), reason: reason)
    }

    private func ticket(_ exchange: Exchange, _ account: String, _ isTransfer: Bool)
        -> AccountTicket?
    {
        guard let throttle = limiter?.throttle(of: account) else { return nil }
        let ticket = exchange.ticket ?? AccountTicket(throttle, isTransfer: isTransfer)
        exchange.throttle = ticket
        return ticket
    }

    private func refuse(_ exchange: Exchange, _ ticket: AccountTicket, by limit: AccountLimit)
        -> S3Error
    {
        recordExceeded(limit, of: "account \(ticket.throttle.account)", exchange)
        let allowance = ticket.throttle.current
        let problem =
            switch (limit, allowance.requests, allowance.bandwidth) {
            case (.requests, let rate?, _):
                "The account is limited to \(rate.perSecond) requests per second"
            case (.bandwidth, _, let rate?):
                "Too many transfers wait for the account's \(rate.perSecond) bytes per second"
            default:
                "The account is limited to \(allowance.requestsInFlightMax) requests in flight "
                    + "on a gateway"
            }
        return S3Error(.slowDown, "\(problem). Reduce your request rate or concurrency.")
    }
}

extension Exchange {
    var ticket: AccountTicket? { throttle.flatMap { $0 as? AccountTicket } }

    /// Call when the response has been sent.
    func returnTicket() {
        ticket?.end()
        throttle = nil
    }
}

extension S3Operation {
    /// Whether it moves object data.
    var isTransfer: Bool {
        switch self {
        case .getObject, .putObject, .postObject, .copyObject, .uploadPart, .uploadPartCopy: true
        case .replicate(.put): true
        default: false
        }
    }
}
