import Core
import HTTPTransport

/// Keeps a valid token: reads it or logs in, renews it, and replaces it.
actor VaultSession {
    private struct Lookup: Decodable {
        struct Token: Decodable {
            enum CodingKeys: String, CodingKey {
                case renewable
                case secondsLeft = "ttl"
                case lifetime = "creation_ttl"
            }
            let secondsLeft: UInt32
            /// 0: it never expires.
            let lifetime: UInt32
            let renewable: Bool?
        }
        let data: Token
    }

    private struct Grant: Decodable {
        struct Lease: Decodable {
            enum CodingKeys: String, CodingKey {
                case token = "client_token"
                case seconds = "lease_duration"
            }
            let token: String
            let seconds: UInt32
        }
        let auth: Lease
    }

    private static let lookupPath = "auth/token/lookup-self"

    private let connection: VaultConnection
    private let clocks: any Clocks
    /// `nil` if the secret is the token.
    private let login: (path: String, fields: [String: String], secretField: String)?
    private var secret: VaultSecret
    private var current: String?
    private var acquisition: Task<Result<String, VaultError>, Never>?
    private var refusal: (secret: String, until: UInt64, error: VaultError)?

    init(_ method: VaultSettings.Authentication, connection: VaultConnection, clocks: any Clocks) {
        self.connection = connection
        self.clocks = clocks
        switch method {
        case .token(let token):
            secret = token
            login = nil
        case .appRole(let mount, let roleID, let secretID):
            secret = secretID
            login = ("auth/\(mount)/login", ["role_id": roleID], "secret_id")
        case .kubernetes(let mount, let role, let jwt):
            secret = jwt
            login = ("auth/\(mount)/login", ["role": role], "jwt")
        }
    }

    /// Sends a request with the token, and once more with a new token if that one is invalid.
    func send(_ path: String, body: [String: String]? = nil) async throws(VaultError) -> VaultReply
    {
        let used = try await token()
        let reply = try await connection.send(path, token: used, body: body)
        guard reply.http.status == 403 else { return reply }
        // Vault gives the same status for an invalid token and for a policy that denies.
        if path != Self.lookupPath, try await isValid(used) { return reply }
        let next = try await token(replacing: used)
        guard next != used else {
            throw reply.error(
                .unauthenticated,
                "does not accept the token: it has expired, is revoked, or may not read "
                    + Self.lookupPath)
        }
        return try await connection.send(path, token: next, body: body)
    }

    /// Checks the token. Past half of its lifetime, renews it or logs in again.
    ///
    /// - Returns: When to call again at the latest; `nil` if the token never expires.
    func maintain() async throws(VaultError) -> Duration? {
        if login == nil { current = try readSecret() }
        let found = try await send(Self.lookupPath).decode(Lookup.self).data
        guard found.lifetime > 0 else { return nil }
        var left = found.secondsLeft
        var failure: VaultError?
        if left <= found.lifetime / 2, found.renewable == true {
            do throws(VaultError) {
                left = try await send("auth/token/renew-self", body: [:]).decode(Grant.self)
                    .auth.seconds
            } catch {
                failure = error
            }
        }
        if left <= found.lifetime / 2, login != nil {
            _ = try await token(replacing: current)
        } else if let failure {
            throw failure
        }
        return max(.seconds(left) / 4, VaultLimits.renewalPauseMin)
    }

    /// Concurrent callers share one login.
    private func token(replacing stale: String? = nil) async throws(VaultError) -> String {
        if let current, current != stale { return current }
        let task = acquisition ?? Task { await self.acquire() }
        acquisition = task
        return try await task.value.get()
    }

    private func acquire() async -> Result<String, VaultError> {
        defer { acquisition = nil }
        do throws(VaultError) {
            let token = try await exchange(try readSecret())
            current = token
            return .success(token)
        } catch {
            return .failure(error)
        }
    }

    private func readSecret() throws(VaultError) -> String {
        secret.reload()
        guard let value = secret.value else {
            throw connection.error(
                .unauthenticated,
                "needs the token in \((secret.path ?? "").printable), which cannot be read")
        }
        return value
    }

    private func exchange(_ secret: String) async throws(VaultError) -> String {
        guard let login else { return secret }
        let now = clocks.monotonic.milliseconds
        if let refusal, refusal.secret == secret, now < refusal.until { throw refusal.error }
        var body = login.fields
        body[login.secretField] = secret
        let reply = try await connection.send(login.path, token: nil, body: body, secret: secret)
        let reason: String
        if [400, 401, 403].contains(reply.http.status) {
            reason =
                "refuses the login at \(login.path) (\(reply.detail)): check the role and its "
                + "credentials"
        } else {
            let token = try reply.decode(Grant.self).auth.token
            guard VaultSecret.isValid(token) else { throw reply.malformed }
            // Otherwise every 403 would look like an expired token, and cause another login.
            for pause in [.zero] + VaultLimits.standbyPauses {
                guard (try? await Task.sleep(for: pause)) != nil else { break }
                if try await isValid(token) { return token }
            }
            reason =
                "issues tokens that may not read \(Self.lookupPath): check the role's policy, and "
                + "that KMS_VAULT_URL is not a standby that lags"
        }
        let error = reply.error(.unauthenticated, reason)
        refusal = (secret, now + VaultLimits.loginPause.wholeMilliseconds, error)
        throw error
    }

    private func isValid(_ token: String) async throws(VaultError) -> Bool {
        try await connection.send(Self.lookupPath, token: token).http.status != 403
    }
}
