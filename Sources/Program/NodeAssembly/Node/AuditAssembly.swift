import Audit
import Foundation
import NIOSSL
import NodeConfiguration
import NodeSettings
import Telemetry

/// Builds a gateway's audit log from its settings.
enum AuditAssembly {
    /// - Returns: `nil` for `AUDIT_LOG=off`.
    static func log(_ base: NodeBase) throws(AuditSetupError) -> AuditLog? {
        let settings = base.configuration.settings
        guard let sink = try sink(base.configuration) else { return nil }
        var configuration = AuditLog.Configuration(
            node: base.configuration.nodeName, bufferBytes: settings[.log.auditBuffer])
        configuration.overflow = settings[.log.auditOverflow] == .block ? .block : .drop
        configuration.includesReads = settings[.log.auditReads]
        configuration.rootSecret = base.configuration.rootKey?.secretKey.value
        let log = AuditLog(configuration, sink: sink, logger: base.logger)
        base.metrics.add { samples(log) }
        return log
    }

    private static func samples(_ log: AuditLog) -> [MetricRegistry.Sample] {
        let statistics = log.statistics
        return [
            .init("dst_audit_records", [], statistics.written, isCounter: true),
            .init("dst_audit_dropped", [], statistics.dropped, isCounter: true),
            .init("dst_audit_sink_errors", [], statistics.sinkErrors, isCounter: true),
            .init("dst_audit_buffer_bytes", [], statistics.bufferBytes),
            .init("dst_audit_buffer_limit_bytes", [], log.configuration.bufferBytes),
        ]
    }

    private static func sink(
        _ configuration: NodeConfiguration
    ) throws(AuditSetupError) -> (any AuditSink)? {
        let settings = configuration.settings
        switch configuration.auditDestination {
        case .off: return nil
        case .standardOutput: return sink(.standardOutput, name: "standard output")
        case .file(let path):
            do {
                if let stream = try specialFile(path) { return sink(stream, name: path) }
                return try FileAuditSink(
                    path: path, rotateBytes: settings[.log.auditRotateSize],
                    keep: settings[.log.auditRotateKeep])
            } catch {
                throw AuditSetupError(
                    "AUDIT_LOG: \(error): use a file in a directory that exists and that the "
                        + "node's user can write")
            }
        case .endpoint(let url):
            return HTTPAuditSink(
                url: url.value, token: settings[.log.auditToken]?.value,
                authorities: try authorities(in: configuration.settings[.http.tlsCAFile]))
        }
    }

    /// Shares the log's stream if both have the same destination.
    private static func sink(_ stream: LineStream, name: String) -> any AuditSink {
        StreamAuditSink(
            stream.hasSameDestination(as: STDERR_FILENO) ? .standardError : stream, name: name)
    }

    /// A named pipe or a device, which must not be rotated; `nil` for any other path.
    private static func specialFile(_ path: String) throws(RotatingFile.Failure) -> LineStream? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        let kind = status.st_mode & S_IFMT
        guard kind == S_IFIFO || kind == S_IFCHR else { return nil }
        // Opened for reading too, a pipe outlasts a restart of its reader.
        let mode = kind == S_IFIFO ? O_RDWR : O_WRONLY
        let descriptor = open(path, mode | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
        guard descriptor >= 0 else { throw RotatingFile.Failure("open", path) }
        return LineStream(descriptor: descriptor)
    }

    private static func authorities(
        in path: String?
    ) throws(AuditSetupError) -> [NIOSSLCertificate] {
        guard let path else { return [] }
        do { return try NIOSSLCertificate.fromPEMFile(path) } catch {
            throw AuditSetupError("TLS_CA_FILE: \(path) is not a readable PEM file of certificates")
        }
    }
}

/// The audit sink cannot be set up. The gateway refuses to start.
struct AuditSetupError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}
