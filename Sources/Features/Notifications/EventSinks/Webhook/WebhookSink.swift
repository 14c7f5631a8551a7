import AsyncHTTPClient
import Delivery
import Foundation
import HTTPTransport
import NIOCore
import NIOHTTP1
import NIOSSL

/// Posts one event per request. Failures name the host only: a path may contain a credential.
struct WebhookSink: EventSink {
    /// Not 400, which many receivers send for a wrong signature: that would refuse every event.
    private static let refusals: Set<UInt> = [413, 422]

    /// Follows no redirects. The pool is large enough that targets on one host never wait for
    /// each other's connections.
    private static let clients = OutboundClient(
        .outbound(connectionsPerHost: 1 << 14, connectTimeout: .seconds(10)))

    let batchMax = 1
    let concurrencyMax: Int
    private let settings: SinkSettings
    private let endpoint: HTTPEndpoint
    private let signature: WebhookSignature
    private let template: HTTPClientRequest

    init(_ settings: SinkSettings) throws(InvalidTarget) {
        guard let (endpoint, rest) = HTTPEndpoint.split(settings.url) else {
            throw settings.invalidURL
        }
        var request = HTTPClientRequest(url: "\(endpoint)\(rest)")
        request.method = .POST
        request.tlsConfiguration = try settings.tls(isSecure: endpoint.isSecure)
        request.headers = ["content-type": "application/json", "user-agent": "dstorage"]
        if let token = settings.secret("token")?.trimmingCharacters(in: .whitespaces) {
            guard token.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) else {
                throw InvalidTarget("the secret token must be one line of printable ASCII")
            }
            request.headers.add(
                name: "authorization", value: token.contains(" ") ? token : "Bearer \(token)")
        }
        self.settings = settings
        self.endpoint = endpoint
        template = request
        concurrencyMax = try settings.integer("concurrency", in: 1...128) ?? 16
        signature = try WebhookSignature(
            secrets: settings.secret(WebhookSignature.secretName) ?? "")
    }

    func publish(_ messages: [EventMessage]) async -> [DeliveryOutcome] {
        var outcomes: [DeliveryOutcome] = []
        for message in messages { outcomes.append(await post(message)) }
        return outcomes
    }

    func probe() async -> String? {
        switch await post(.test()) {
        case .delivered: nil
        case .refused(let reason), .failed(let reason): reason
        }
    }

    /// The shared pool closes idle connections.
    func close() {}

    private func post(_ message: EventMessage) async -> DeliveryOutcome {
        let host = endpoint.authority
        var request = template
        let now = Int(Date().timeIntervalSince1970)
        request.headers.add(contentsOf: signature.headers(for: message, unixSeconds: now))
        request.body = .bytes(ByteBuffer(bytes: message.body))
        let response: HTTPClientResponse
        do {
            response = try await Self.clients.client(for: endpoint).execute(
                request, timeout: TimeAmount(settings.timeout))
        } catch {
            let isLate = error as? HTTPClientError == .deadlineExceeded
            if error is CancellationError {
                return .failed("\(host): \(SinkFailure.cancelled.reason)")
            }
            let reason =
                isLate ? settings.timedOut : ConnectionFailure.reason(error, reaching: endpoint)
            return .failed("\(host): \(reason)")
        }
        await response.discardBody()
        let status = response.status.code
        let reason = "\(host): HTTP status \(status)"
        switch status {
        case 200..<300: return .delivered()
        case 300..<400: return .failed("\(reason): redirects are not followed, so change the URL")
        default: return Self.refusals.contains(status) ? .refused(reason) : .failed(reason)
        }
    }
}
