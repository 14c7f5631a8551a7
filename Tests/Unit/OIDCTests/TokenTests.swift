import Core
import Testing

@testable import OIDC

@Suite struct TokenTests {
    private let key = SigningKey("a")

    @Test(arguments: [false, true]) func verifiesBesideUnusableKeys(isEdwards: Bool) async throws {
        let key = SigningKey("a", isEdwards: isEdwards)
        let client = FakeProvider(
            #"{"kty": "oct"}"#, #"{"kty": "RSA", "kid": "a", "n": "", "e": ""}"#, key.jwk()
        ).client()
        for other in ["RS256", "PS512", "ES256", "ES384", "ES512", "EdDSA"]
        where other != key.algorithm {
            #expect(await client.outcome(try key.token(header: #""alg": "\#(other)""#)) != "alice")
        }
        #expect(await client.outcome(try key.token() + "\n") == "alice")
        #expect(
            await client.outcome(try key.token(header: #""alg": "\#(key.algorithm)""#)) == "alice")
    }

    @Test(arguments: [#", "use": "enc""#, #", "alg": "ES384""#])
    func aKeyServesOnlyItsPurpose(restriction: String) async throws {
        let client = FakeProvider(key.jwk(restriction)).client()
        #expect(await client.outcome(try key.token()).contains("matches no current key"))
    }

    @Test func refusesBadTokens() async throws {
        let client = FakeProvider(key.jwk()).client()
        let valid = SigningKey.claims
        let cases = [
            (try key.token(valid.replacing("1001", with: "1000")), "has expired"),
            (try key.token(valid + #", "nbf": 1061"#), "not valid yet"),
            (try key.token(valid + #", "nbf": 1060"#), "alice"),
            (try key.token(valid.replacing("exp", with: "other")), "needs the claims"),
            (try key.token(valid.replacing("alice", with: #"a\u0000"#)), "printable sub"),
            (try key.token(valid.replacing(".test", with: ".test/a")), "its issuer is not"),
            (try key.token(valid + #", "\ud800": 1"#), "not valid"),
            (try key.token(#""a": "# + String(repeating: "[", count: 9000)), "not valid"),
            (try key.token(header: #""alg": "HS256""#), "its algorithm"),
            (try key.token(header: #""alg": "none""#), "its algorithm"),
            (try key.token(header: #""alg": "ES256", "crit": ["b64"]"#), "extensions"),
            (try key.token(header: #""alg": "ES256", "kid": "b""#), "no current key"),
            (try SigningKey("a").token(), "no current key"),
        ]
        for (token, expected) in cases { #expect(await client.outcome(token).contains(expected)) }
    }

    @Test func noAlteredTokenVerifies() async throws {
        let client = FakeProvider(key.jwk()).client()
        let token = Array(try key.token().utf8)
        for index in token.indices {
            var altered = token
            altered[index] ^= 0x20
            for bytes in [altered[...], token[..<index]] {
                #expect(await client.outcome(String(decoding: bytes, as: UTF8.self)) != "alice")
            }
        }
    }

    @Test func flattensClaims() {
        let json =
            #"{"a": {"b": 1, "c": ["x", {}, null, true]}, "a.b": "own", "n": null, "f": 1.5}"#
        #expect(
            Claims.decoded(json: Array(json.utf8))?.values == [
                "a.b": ["own"], "a.c": ["x", "true"], "f": ["1.5"],
            ])
    }

    @Test func keepsOnlyAcceptedAudiences() throws {
        let identity = WebIdentity(subject: "alice", claims: ["aud": ["a", "b"]])
        #expect(try identity.addressed(to: ["b", "c"]).claims["aud"] == ["b"])
        #expect(throws: OIDCError.self) { try identity.addressed(to: []) }
    }

    @Test func aFlowBindsItsProvider() throws {
        let flow = SignInFlow(provider: "one", redirectURI: "https://s3.test/-/console/")
        #expect(SignInFlow(flow.text) == flow)
        let altered = try #require(SignInFlow("dHdv" + flow.text.dropFirst(4)))
        #expect(altered.provider == "two")
        #expect(Set([flow, altered].flatMap { [$0.state, $0.nonce, $0.verifier] }).count == 6)
    }
}
