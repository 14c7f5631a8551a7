import Core
import HTTPTransport
import S3Client

extension S3Client {
    /// The client of a target. It throws ``BackupError``.
    init(_ location: BackupLocation, _ access: S3Access, trusting certificates: String? = nil)
        throws(BackupError)
    {
        let tls: ClientTLS?
        do { tls = try certificates.map(ClientTLS.init(trusting:)) } catch {
            throw .invalid("BACKUP_S3_CA_FILE holds no valid certificate; use a PEM file")
        }
        let name = "\(location)" + (access.configuredEndpoint.map { " at \($0)" } ?? "")
        let retries = 0..<BackupLimits.requestAttemptsMax - 1
        self.init(
            access, transport: TimedTransport(limit: BackupLimits.requestTimeout, tls: tls),
            retryPauses: retries.map(BackupLimits.backoff.delay(afterRetries:)),
            failure: { Self.backupError($0, at: name, access) })
    }

    private static func backupError(_ error: S3ClientError, at name: String, _ access: S3Access)
        -> BackupError
    {
        func refusal(_ reason: String) -> BackupError { .refused(location: name, reason: reason) }
        func unreachable(_ reason: String) -> BackupError {
            .unreachable(location: name, reason: reason)
        }
        switch error {
        case .noCredentials(let cause):
            return refusal("no instance credentials: \(cause); \(access.identityAdvice)")
        case .unreachable(.unreachable(_, let reason, .proxySetting)):
            return unreachable(reason)
        case .unreachable(.unreachable(_, let reason, .certificate)):
            return unreachable("\(reason); name a private CA in BACKUP_S3_CA_FILE")
        case .unreachable(let cause):
            let reason = if case .unreachable(_, let text, _) = cause { text } else { "\(cause)" }
            return unreachable("\(reason); check \(access.endpointAdvice) and the network")
        case .refused(let fault):
            if fault.isFull { return .full(location: name) }
            return refusal(
                "\(fault.status) \(fault.code): \(fault.message)"
                    + (access.advice(status: fault.status).map { " (\($0))" } ?? ""))
        case .notXML:
            return refusal(
                "the response is not from an object store; check \(access.endpointAdvice)")
        case .unusable(let reason): return refusal(reason)
        }
    }
}

extension BufferedUpload: TargetUpload {}
