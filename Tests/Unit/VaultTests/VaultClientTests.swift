import Core
import Foundation
import HTTPTransport
import Synchronization
import Testing

@testable import Vault

/// A server that responds as it is told, and a clock that stands still.
private final class FakeVault: S3Transport, Clocks {
    typealias Handler = @Sendable (OutboundRequest) async throws -> (Int, String)

    static let key = Data(repeating: 7, count: 32).base64EncodedString()
    static let dataKey = #"{"data": {"plaintext": "\#(key)", "ciphertext": "vault:v3:AA=="}}"#
    static let grant = #"{"auth": {"client_token": "issued", "lease_duration": 20}}"#
    static let appRole = VaultSettings.Authentication.appRole(
        mount: "approle", roleID: "role", secretID: VaultSecret("hush"))

    let requests = Mutex<[OutboundRequest]>([])
    let now = Mutex<UInt64>(0)
    private let handler: Handler

    init(_ handler: @escaping Handler) { self.handler = handler }

    var wall: WallTime { WallTime(milliseconds: 0) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: now.withLock { $0 }) }

    func count(_ suffix: String = "") -> Int {
        requests.withLock { $0.count { $0.target.hasSuffix(suffix) } }
    }

    func send(_ request: OutboundRequest, receive: HTTPSender.Receiver?) async throws
        -> OutboundResponse
    {
        requests.withLock { $0.append(request) }
        let (status, body) = try await handler(request)
        return OutboundResponse(status: status, body: Array(body.utf8))
    }

    func client(_ method: VaultSettings.Authentication = .token(VaultSecret("hush"))) throws
        -> VaultClient
    {
        var settings = VaultSettings(
            endpoint: HTTPEndpoint(isSecure: true, host: "127.0.0.1"), authentication: method)
        settings.namespace = "team/a"
        return try VaultClient(settings, transport: self, clocks: self)
    }
}

extension VaultClient {
    fileprivate func failure(_ key: String = "key") async -> VaultError? {
        do {
            _ = try await generateDataKey(under: key)
            return nil
        } catch {
            return error
        }
    }
}

struct VaultClientTests {
    @Test func `a request carries the token and the namespace`() async throws {
        let server = FakeVault { _ in (200, FakeVault.dataKey) }
        #expect(try await server.client().generateDataKey(under: "a.b").version == 3)
        let request = server.requests.withLock { $0[0] }
        #expect(request.target == "/v1/transit/datakey/plaintext/a.b")
        #expect(request[header: "x-vault-token"] == "hush")
        #expect(request[header: "x-vault-namespace"] == "team/a")
    }

    @Test(arguments: [
        "", "..", "a/b", "a?b", "a%2f", "-a", "é", String(repeating: "a", count: 129),
    ])
    func `an invalid key name is never sent`(name: String) async throws {
        let server = FakeVault { _ in (200, FakeVault.dataKey) }
        #expect(try await server.client().failure(name)?.kind == .missingKey)
        #expect(server.count() == 0)
    }

    @Test(arguments: [
        (400, "encryption key not found", VaultError.Kind.missingKey, false),
        (400, "hush\\n\\u001b", .refused, false), (403, "", .unauthenticated, false),
        (429, "", .busy, false), (500, "", .unavailable, false), (200, "", .unavailable, false),
        (307, "", .unavailable, true), (503, "Vault is sealed", .unavailable, true),
    ])
    func `only a failure of the whole server is an outage`(
        status: Int, text: String, kind: VaultError.Kind, isOutage: Bool
    ) async throws {
        let client = try FakeVault { _ in (status, #"{"errors": ["\#(text)"]}"#) }.client()
        let error = try #require(await client.failure())
        #expect(error.kind == kind && (client.problem != nil) == isOutage)
        #expect("\(error)".hasPrefix("Vault at https://127.0.0.1 "))
        #expect(!"\(error)".contains("hush") && "\(error)" == "\(error)".printable)
    }

    @Test func `during an outage requests fail without being sent`() async throws {
        let server = FakeVault { request in
            if request.target.hasSuffix("slow") { throw TransportError.late("") }
            return (200, FakeVault.dataKey)
        }
        let client = try server.client()
        for key in ["slow", "key"] { #expect(await client.failure(key)?.kind == .unavailable) }
        #expect(server.count() == 1)
        server.now.withLock { $0 += VaultLimits.retryPause.wholeMilliseconds }
        #expect(await client.failure() == nil)
        #expect(client.problem == nil)
    }

    @Test func `requests in flight are limited, and cancelling them is no outage`() async throws {
        let client = try FakeVault { _ in
            try await Task.sleep(for: .seconds(600))
            return (500, "")
        }.client()
        await withTaskGroup { group in
            for _ in 0...VaultLimits.requestsInFlightMax {
                group.addTask { await client.failure() }
            }
            let first = await group.next()
            #expect(first??.kind == .busy)
            group.cancelAll()
        }
        #expect(client.problem == nil)
    }

    @Test func `requests share one login, and a denied key causes no other`() async throws {
        let server = FakeVault { ($0.target.contains("/auth/") ? 200 : 403, FakeVault.grant) }
        let client = try server.client(FakeVault.appRole)
        await withTaskGroup { group in
            for _ in 0..<20 { group.addTask { await client.failure() } }
            for await error in group { #expect(error?.kind == .denied) }
        }
        #expect(server.count("login") == 1)
    }

    @Test func `a new token that a standby does not know yet is looked up again`() async throws {
        let lookups = Atomic(0)
        let server = FakeVault { request in
            if request.target.hasSuffix("login") { return (200, FakeVault.grant) }
            guard request.target.hasSuffix("lookup-self") else { return (200, FakeVault.dataKey) }
            return (lookups.add(1, ordering: .relaxed).newValue < 2 ? 403 : 200, "{}")
        }
        #expect(try await server.client(FakeVault.appRole).failure() == nil)
        #expect(server.count("login") == 1)
    }

    @Test(arguments: [200, 400])
    func `a login that is refused or useless is not repeated at once`(status: Int) async throws {
        let server = FakeVault { ($0.target.hasSuffix("login") ? status : 403, FakeVault.grant) }
        let client = try server.client(FakeVault.appRole)
        for _ in 0..<5 { #expect(await client.failure()?.kind == .unauthenticated) }
        #expect(server.count("login") == 1)
    }

    @Test(arguments: [(19, 20, 0, 1), (9, 20, 1, 1), (9, 60, 1, 2), (0, 0, 0, 1)])
    func `a token is renewed past half its lifetime, and replaced near its end`(
        left: Int, lifetime: Int, renewals: Int, logins: Int
    ) async throws {
        let token = #"{"data": {"ttl": \#(left), "creation_ttl": \#(lifetime), "renewable": true}}"#
        let server = FakeVault { (200, $0.method == "GET" ? token : FakeVault.grant) }
        let client = try server.client(FakeVault.appRole)
        _ = await client.check()
        #expect(client.problem == nil)
        #expect(server.count("renew-self") == renewals && server.count("login") == logins)
    }
}
