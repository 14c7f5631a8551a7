import Cloud
import HTTPTransport
import S3Base
import S3Client

/// Access to a target by the `BACKUP_S3_…` settings or the instance's identity.
extension S3Access {
    static func s3(
        _ settings: S3TargetSettings, for location: BackupLocation
    ) throws(BackupError) -> S3Access {
        if settings.usesInstanceRole {
            return try instance(.s3(region: settings.region), settings.instance)
        }
        guard let url = settings.endpoint, let accessKey = settings.accessKey,
            let secret = settings.secretKey
        else {
            let missing = [
                ("BACKUP_S3_ENDPOINT", settings.endpoint),
                ("BACKUP_S3_ACCESS_KEY", settings.accessKey),
                ("BACKUP_S3_SECRET_KEY", settings.secretKey),
            ].filter { $0.1 == nil }.map(\.0)
            throw .invalid(
                "\(location) needs \(missing.joined(separator: ", ")); an S3 target has its own "
                    + "endpoint and credentials, and never uses the AWS_ variables. To use the "
                    + "instance's role, set none of the three, nor AWS_EC2_METADATA_DISABLED")
        }
        guard let endpoint = HTTPEndpoint(url) else {
            throw .invalid("BACKUP_S3_ENDPOINT is not a URL; use http://host:port or https://host")
        }
        let region = settings.region ?? "us-east-1"
        return .key(endpoint, SigV4Signer(accessKey: accessKey, secret: secret, region: region))
    }

    static func instance(
        _ service: StorageIdentity.Service, _ settings: InstanceIdentitySettings
    ) throws(BackupError) -> S3Access {
        let endpoints: CloudEndpoints
        do {
            endpoints = try CloudEndpoints(environment: settings.endpoints)
        } catch {
            throw .invalid("\(error)")
        }
        let clients = CloudClients(
            shell: CloudShell(endpoints: endpoints), azureClientID: settings.azureClientID)
        return .identity(StorageIdentity(service, clients: clients, pod: settings.pod))
    }

    // MARK: For error messages

    var configuredEndpoint: HTTPEndpoint? {
        if case .key(let endpoint, _) = self { endpoint } else { nil }
    }

    /// `nil` with an access key.
    private var service: StorageIdentity.Service? {
        if case .identity(let identity) = self { identity.service } else { nil }
    }

    var endpointAdvice: String { service == nil ? "BACKUP_S3_ENDPOINT" : "the location" }

    var identityAdvice: String {
        switch service {
        case .s3, nil:
            "outside EC2 and EKS, an S3 target needs BACKUP_S3_ENDPOINT, BACKUP_S3_ACCESS_KEY and "
                + "BACKUP_S3_SECRET_KEY"
        case .gcs: "a gs:// target works only on a Google Cloud instance"
        case .azureBlob: "an Azure target works only on an Azure VM, or on AKS with Workload ID"
        }
    }

    func advice(status: Int) -> String? {
        switch (service, status) {
        case (nil, 301), (nil, 307), (nil, 400): "check BACKUP_S3_ENDPOINT and BACKUP_S3_REGION"
        case (nil, 403): "check BACKUP_S3_ACCESS_KEY, BACKUP_S3_SECRET_KEY and their permissions"
        case (.s3, 301), (.s3, 307), (.s3, 400): "set BACKUP_S3_REGION to the bucket's region"
        case (.s3, 403): "check the S3 permissions of the instance's role"
        case (.gcs, 403):
            "the service account needs roles/storage.objectUser, or objectViewer to read"
        case (.azureBlob, 403):
            "the VM's identity needs Storage Blob Data Contributor, or Reader to read"
        default: nil
        }
    }
}
