import AdminAPI
import HTTPServer
import S3

/// The server that a request's `Host` header names.
enum RequestHost: Equatable {
    /// The gateway itself, which has the console, the admin APIs and path-style S3.
    case gateway
    /// A bucket under `S3_DOMAIN`. All of its paths are object keys.
    case bucket(String)
    /// A bucket's website under `WEBSITE_DOMAIN`. All of its paths are object keys.
    case website(bucket: String)

    init(of head: S3RequestHead, _ configuration: GatewayContext.Configuration) {
        let domain: String = configuration.domain
        let websiteDomain: String = configuration.websiteDomain
        let host: String? = domain.isEmpty && websiteDomain.isEmpty ? nil : head.headers["host"]
        if host == nil {
            self = .gateway
        } else if let bucket = WebsiteRequest.bucket(
            inHost: host, domain: websiteDomain, apiDomain: domain)
        {
            self = .website(bucket: bucket)
        } else {
            self = S3Target.bucket(inHost: host, domain: domain).map(Self.bucket) ?? .gateway
        }
    }

    /// The bucket whose S3 API or website this host serves.
    var bucket: String? {
        switch self {
        case .gateway: nil
        case .bucket(let name), .website(let name): name
        }
    }

    /// Whether the path is below `/-/`, where the console and the admin API are.
    func isReserved(path: String) -> Bool {
        self == .gateway && path.utf8.starts(with: "/-/".utf8)
    }
}

/// The protocol that a request speaks. All of them share one port, and each has one handler.
enum Route {
    case website(bucket: String)
    /// The console's single sign-on.
    case signIn
    case admin(S3Query)
    case minIOAdmin(AdminRequest, S3Query)
    case iam(S3Query)
    case sts(S3Query)
    /// A CORS preflight request for a bucket.
    case preflight(S3Target)
    /// An upload by an HTML form, whose signature is in the body.
    case form(bucket: String)
    case s3(S3Query)

    /// The operation's name in metrics and logs, until the handler knows a more exact one.
    var operationName: String {
        switch self {
        case .website: "GetWebsiteObject"
        case .signIn: "SignIn"
        case .minIOAdmin: "Admin"
        case .iam: "IAM"
        case .sts: S3Operation.securityToken.name
        case .preflight: S3Operation.preflight.name
        case .form: S3Operation.postObject.name
        // These are named once the request is authenticated.
        case .admin, .s3: "Unknown"
        }
    }

    /// Tells apart the protocols that use S3's addresses. This precedes authentication, because
    /// each protocol carries its credentials in another place.
    static func amongAWSProtocols(
        _ head: S3RequestHead, query: S3Query, domain: String
    ) throws -> Route {
        guard head.method == "OPTIONS" || head.method == "POST" || head.path == "/" else {
            return .s3(query)
        }
        let target = try S3Target(path: head.path, host: head.headers["host"], domain: domain)
        switch (S3Operation.of(head, target: target, query: query), target.bucket) {
        case (.preflight, _): return .preflight(target)
        case (.postObject, let bucket?): return .form(bucket: bucket)
        case (.securityToken, _):
            return SigV4Claim.isForIAM(head, query: query) ? .iam(query) : .sts(query)
        default: return .s3(query)
        }
    }
}
