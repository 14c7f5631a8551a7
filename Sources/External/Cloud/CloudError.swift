import HTTPTransport

/// A request to a cloud failed. Each description includes the remedy. All of these errors are
/// expected, and none stops a node.
package enum CloudError: Error, Equatable, Sendable {
    /// The connection failed or broke. The caller retries later.
    case unreachable(String, reason: String)
    /// No complete response arrived in time. The caller retries later.
    case late(String)
    /// The response exceeds the size limit: another server responded, or the limit is too low.
    case tooLong(String, bytesMax: Int)
    /// The response does not match the API's specification.
    case malformed(String, what: String)
    /// The server at the metadata address is not this cloud's metadata service.
    case notThisCloud(Cloud)
    /// No metadata service of a known cloud responds.
    case noCloud
    case ambiguous([Cloud])
    /// The instance has no identity to authenticate with.
    case noIdentity(Cloud, detail: String)
    /// The variables or the token that Kubernetes gave the pod cannot be used.
    case podIdentity(String)
    /// The identity lacks a permission. A new grant takes minutes to take effect.
    case denied(permission: String, detail: String)
    /// The token or the credentials are expired or unknown. The client fetches new ones.
    case credentialsRefused(String, detail: String)
    /// This machine's clock differs from the service's by minutes.
    case clockWrong(String)
    /// Too many calls. `after` is the cloud's `Retry-After`, capped at
    /// `TransportLimits.retryAfterMax`.
    case throttled(String, after: Duration?)
    /// The service has an internal error.
    case unavailable(String, status: Int, detail: String, after: Duration?)
    /// The service rejected the request as invalid.
    case refused(String, status: Int, detail: String)
    case notFound(String)
    /// The link to the next page names another host, which must not receive the token.
    case foreignLink(String)
    /// A reference to a secret cannot be parsed.
    case badReference(String, advice: String)
    /// An endpoint or a setting that can't be used.
    case badEndpoint(name: String, value: String)
    case cancelled

    /// Whether a retry may succeed without an operator's action.
    package var isTransient: Bool {
        switch self {
        case .unreachable, .late, .throttled, .unavailable, .credentialsRefused, .clockWrong,
            .noCloud, .tooLong, .malformed, .cancelled:
            true
        case .notThisCloud, .ambiguous, .noIdentity, .denied, .refused, .notFound, .foreignLink,
            .badReference, .badEndpoint, .podIdentity:
            false
        }
    }

    /// Identifies the error without the details that differ between calls, so that repeated errors
    /// of one kind are logged once.
    package var kind: String {
        switch self {
        case .unreachable(let host, _): "unreachable \(host)"
        case .late(let host): "late \(host)"
        case .tooLong(let host, _): "too long \(host)"
        case .malformed(let host, let what): "malformed \(host) \(what)"
        case .podIdentity: "pod identity"
        case .noIdentity(let cloud, _): "no identity \(cloud)"
        case .denied(let permission, _): "denied \(permission)"
        case .credentialsRefused(let service, _): "credentials \(service)"
        case .throttled(let service, _): "throttled \(service)"
        case .unavailable(let service, let status, _, _): "unavailable \(service) \(status)"
        case .refused(let service, let status, _): "refused \(service) \(status)"
        case .notThisCloud, .noCloud, .ambiguous, .clockWrong, .notFound, .foreignLink,
            .badReference, .badEndpoint, .cancelled:
            description
        }
    }

    /// The delay that the service requested before a retry.
    package var retryAfter: Duration? {
        switch self {
        case .throttled(_, let after), .unavailable(_, _, _, let after): after
        default: nil
        }
    }
}

extension CloudError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .unreachable(let host, let reason):
            TransportError.unreachable(host, reason: reason).description
        case .late(let host): TransportError.late(host).description
        case .tooLong(let host, let max):
            TransportError.tooLong(host, bytesMax: max).description
        case .malformed(let host, let what):
            "\(host) returned an unexpected response (\(what)); check what listens there"
        case .notThisCloud(let cloud):
            "the metadata service is not that of \(cloud.title); use DISCOVERY_METHOD=cloud or "
                + "the cloud that this machine runs on"
        case .noCloud:
            "no cloud metadata service responds; use DISCOVERY_METHOD=static or dns if this "
                + "machine is not in a cloud"
        case .ambiguous(let clouds):
            "the metadata services of \(clouds.map(\.title).joined(separator: " and ")) respond; "
                + "use the provider's name instead of cloud"
        case .podIdentity(let reason): "the pod's identity cannot be used: \(reason)"
        case .noIdentity(let cloud, let detail): Self.identityAdvice(cloud) + " (\(detail))"
        case .denied(let permission, let detail):
            "the instance's identity lacks \(permission); grant it and allow minutes for it to apply"
                + (detail.isEmpty ? "" : " (\(detail))")
        case .credentialsRefused(let service, let detail):
            "\(service) refuses the instance's credentials (\(detail)); fetching new ones"
        case .clockWrong(let service):
            "\(service) reports that this machine's clock is wrong; check NTP"
        case .throttled(let service, let after):
            "\(service) is throttling requests"
                + (after.map { "; retry after \($0.components.seconds) s" } ?? "")
        case .unavailable(let service, let status, let detail, _):
            "\(service) is unavailable (\(status)\(detail.isEmpty ? "" : ", \(detail)"))"
        case .refused(let service, let status, let detail):
            "\(service) refuses the request (\(status), \(detail)); check the settings"
        case .notFound(let what): "not found, or without a value yet: \(what)"
        case .foreignLink(let host):
            "the next page links to another host, \(host); the link is not followed"
        case .badReference(let text, let advice):
            "'\(text)' is not a secret reference; \(advice)"
        case .badEndpoint(let name, let value):
            "\(name)='\(value)' is not an endpoint; use http://host:port or https://host"
        case .cancelled: "cancelled"
        }
    }

    private static func identityAdvice(_ cloud: Cloud) -> String {
        switch cloud {
        case .aws: "the instance has no role; attach an instance profile"
        case .gcp: "the instance has no service account; attach one with the scope cloud-platform"
        case .azure:
            "the VM has no identity, or several; assign one, or set its client ID in "
                + "DISCOVERY_AZURE_CLIENT_ID"
        }
    }
}
