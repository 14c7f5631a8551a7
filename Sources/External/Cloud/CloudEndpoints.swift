import HTTPTransport

/// The endpoints of the clouds' services. They are the public ones unless the environment overrides
/// them, for private endpoints and for tests.
package struct CloudEndpoints: Sendable, Equatable {
    package static let environmentNames = [
        "DST_AWS_EC2_ENDPOINT", "DST_AWS_IMDS_ENDPOINT", "DST_AWS_AUTOSCALING_ENDPOINT",
        "DST_AWS_SECRETS_ENDPOINT", "DST_GCP_COMPUTE_ENDPOINT", "DST_GCP_SECRETS_ENDPOINT",
        "DST_AZURE_IMDS_ENDPOINT", "DST_AZURE_ARM_ENDPOINT", "DST_AZURE_VAULT_ENDPOINT",
        "DST_AWS_S3_ENDPOINT", "DST_GCP_STORAGE_ENDPOINT", "DST_AZURE_BLOB_ENDPOINT",
        "DST_AWS_STS_ENDPOINT",
    ]
    /// Google's standard variable: a host with an optional port, and no scheme.
    package static let metadataHostName = "GCE_METADATA_HOST"

    private var overrides: [String: HTTPEndpoint] = [:]
    package private(set) var gcpMetadata = HTTPEndpoint(
        isSecure: false, host: "metadata.google.internal")

    package init() {}

    /// - Throws: ``CloudError/badEndpoint(name:value:)`` for the first invalid endpoint URL.
    package init(environment: [String: String]) throws(CloudError) {
        for name in Self.environmentNames {
            guard let text = environment[name], !text.isEmpty else { continue }
            guard let endpoint = HTTPEndpoint(text) else {
                throw .badEndpoint(name: name, value: text)
            }
            overrides[name] = endpoint
        }
        if let text = environment[Self.metadataHostName], !text.isEmpty {
            guard let endpoint = HTTPEndpoint("http://" + text) else {
                throw .badEndpoint(name: Self.metadataHostName, value: text)
            }
            gcpMetadata = endpoint
        }
    }

    /// The link-local address that EC2 and Azure share.
    private static let linkLocal = HTTPEndpoint(isSecure: false, host: "169.254.169.254")

    package var awsMetadata: HTTPEndpoint { overrides["DST_AWS_IMDS_ENDPOINT"] ?? Self.linkLocal }
    package var azureMetadata: HTTPEndpoint {
        overrides["DST_AZURE_IMDS_ENDPOINT"] ?? Self.linkLocal
    }

    package func ec2(_ region: String) -> HTTPEndpoint {
        overrides["DST_AWS_EC2_ENDPOINT"] ?? Self.aws("ec2", region)
    }
    package func autoScaling(_ region: String) -> HTTPEndpoint {
        overrides["DST_AWS_AUTOSCALING_ENDPOINT"] ?? Self.aws("autoscaling", region)
    }
    package func awsSecrets(_ region: String) -> HTTPEndpoint {
        overrides["DST_AWS_SECRETS_ENDPOINT"] ?? Self.aws("secretsmanager", region)
    }
    package var compute: HTTPEndpoint {
        overrides["DST_GCP_COMPUTE_ENDPOINT"]
            ?? HTTPEndpoint(isSecure: true, host: "compute.googleapis.com")
    }
    package var gcpSecrets: HTTPEndpoint {
        overrides["DST_GCP_SECRETS_ENDPOINT"]
            ?? HTTPEndpoint(isSecure: true, host: "secretmanager.googleapis.com")
    }
    package var azureManager: HTTPEndpoint {
        overrides["DST_AZURE_ARM_ENDPOINT"]
            ?? HTTPEndpoint(isSecure: true, host: "management.azure.com")
    }
    /// - Parameter host: The vault's host name.
    package func azureVault(_ host: String) -> HTTPEndpoint {
        overrides["DST_AZURE_VAULT_ENDPOINT"] ?? HTTPEndpoint(isSecure: true, host: host)
    }

    func s3(_ region: String) -> HTTPEndpoint {
        overrides["DST_AWS_S3_ENDPOINT"] ?? Self.aws("s3", region)
    }
    func sts(_ region: String) -> HTTPEndpoint {
        overrides["DST_AWS_STS_ENDPOINT"] ?? Self.aws("sts", region)
    }

    var gcpStorage: HTTPEndpoint {
        overrides["DST_GCP_STORAGE_ENDPOINT"]
            ?? HTTPEndpoint(isSecure: true, host: "storage.googleapis.com")
    }
    /// - Parameter host: The storage account's host name.
    func azureBlob(_ host: String) -> HTTPEndpoint {
        overrides["DST_AZURE_BLOB_ENDPOINT"] ?? HTTPEndpoint(isSecure: true, host: host)
    }

    /// Regions in China have a domain of their own (AWS General Reference, "Service endpoints").
    private static func aws(_ service: String, _ region: String) -> HTTPEndpoint {
        let domain = region.hasPrefix("cn-") ? "amazonaws.com.cn" : "amazonaws.com"
        return HTTPEndpoint(isSecure: true, host: "\(service).\(region).\(domain)")
    }
}
