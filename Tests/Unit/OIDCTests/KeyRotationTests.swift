import Testing

@testable import OIDC

@Suite struct KeyRotationTests {
    private let old = SigningKey("old")
    private let new = SigningKey("new")

    @Test func concurrentRequestsShareAFetch() async throws {
        let provider = FakeProvider(old.jwk())
        let (client, token) = (provider.client(), try old.token())
        await withTaskGroup(of: String.self) { group in
            for _ in 0..<50 { group.addTask { await client.outcome(token) } }
            for await outcome in group { #expect(outcome == "alice") }
        }
        #expect(provider.keyFetches <= OIDCLimits.demandBurst)
    }

    @Test func unknownKeysAreFetchedAtALimitedRate() async throws {
        let provider = FakeProvider(old.jwk())
        let client = provider.client()
        for _ in 0..<20 { #expect(await client.outcome(try new.token()) != "alice") }
        #expect(provider.keyFetches == 3)
        provider.state.withLock { $0.keys = [new.jwk()] }
        provider.advance(5_000)
        #expect(await client.outcome(try new.token()) == "alice")
        #expect(await client.outcome(try old.token()) != "alice")
        #expect(provider.keyFetches == 4)
    }

    @Test func aWithdrawnKeyStopsAfterAMinute() async throws {
        let provider = FakeProvider(old.jwk())
        let client = provider.client()
        #expect(await client.outcome(try old.token()) == "alice")
        provider.state.withLock { $0.keys = [] }
        provider.advance(59_999)
        #expect(client.refreshIfDue() == nil)
        provider.advance(1)
        await client.refreshIfDue()?.value
        #expect(await client.outcome(try old.token()).contains("no current key"))
    }

    @Test func keysOutlastAShortOutage() async throws {
        let provider = FakeProvider(old.jwk())
        let client = provider.client()
        #expect(await client.outcome(try old.token()) == "alice")
        provider.state.withLock { $0.isDown = true }
        provider.advance(899_999)
        await client.refreshIfDue()?.value
        let requests = provider.targets
        #expect(await client.outcome(try old.token()) == "alice")
        provider.advance(1)
        #expect(await client.outcome(try old.token()).contains("https://idp.test is unavailable"))
        #expect(provider.targets == requests)
        provider.state.withLock { $0.isDown = false }
        provider.advance(3_000)
        await client.refreshIfDue()?.value
        #expect(client.failure == nil)
        #expect(await client.outcome(try old.token()) == "alice")
    }

    @Test(arguments: [
        #"{"issuer": "https://other.test", "jwks_uri": "https://idp.test/keys"}"#,
        #"{"issuer": "https://idp.test", "jwks_uri": "http://idp.test/keys"}"#, "<html>",
    ])
    func aBadDiscoveryDocumentIsNotFollowed(document: String) async throws {
        let provider = FakeProvider(old.jwk())
        provider.state.withLock { $0.discovery = document }
        #expect(await provider.client().outcome(try old.token()).contains("discovery document"))
        #expect(provider.keyFetches == 0)
        let direct = Issuer(url: "https://idp.test", keysURL: "https://idp.test/keys")
        #expect(await provider.client(direct).outcome(try old.token()) == "alice")
    }
}
