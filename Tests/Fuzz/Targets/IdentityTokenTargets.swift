import Core

@testable import OIDC

let identityTokenTargets = [
    FuzzTarget(name: "oidc-token", runCount: 4_000, seeds: claimSeeds, run: feedClaims)
]

private func token(claims: [UInt8]) -> String {
    [Array(#"{"alg":"RS256"}"#.utf8), claims, [1]].map(Base64URL.encode).joined(separator: ".")
}

@Sendable private func claimSeeds() -> [[UInt8]] {
    let claims =
        #"{"iss":"https://a.test","sub":"\u00e9","exp":2e9,"aud":["b"],"c":{"d":[1,true,null]}}"#
    return [claims, token(claims: Array(claims.utf8))].map { Array($0.utf8) }
}

/// The input as a token, and as a token's claims.
private func feedClaims(_ input: [UInt8]) {
    check(Base64URL.decode(Base64URL.encode(input).utf8) == input, "no round trip")
    for text in [String(decoding: input, as: UTF8.self), token(claims: input)] {
        let identity = try? IdentityToken(text).identity(
            from: Issuer(url: "https://a.test"), now: WallTime(milliseconds: 0))
        guard let identity else { continue }
        check(identity.claims["sub"] == [identity.subject], "policies see another subject")
    }
}
