/// The routes of the console's single sign-on, and their JSON.
enum SignIn {
    static let prefix = "/-/sso/"

    struct Providers: Encodable {
        struct Provider: Encodable { let name, displayName: String }

        let providers: [Provider]
    }

    struct Start: Decodable { let provider, redirectUri: String }

    struct Started: Encodable { let url, state, flow: String }

    struct Finish: Decodable {
        let flow, state, code: String
        let iss: String?
    }

    struct Session: Encodable {
        let accessKey, secretKey, sessionToken, expires, account, name, arn: String
        /// The user's sessions in further accounts.
        var others: [Session] = []
    }
}
