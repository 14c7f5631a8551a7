import Core
import Foundation
import NIOPosix
import NodeConfiguration
import NodeSettings

/// Announces the URLs of the S3 API and the console when the node starts.
enum StartBanner {
    /// With MinIO's defaults it also prints plain lines once the node is ready, because test
    /// libraries wait for MinIO's.
    static func run(_ gateway: NodeHost, checks: NodeChecks) async {
        let node = gateway.configuration
        var text = "API: \(url(node.listenAddress, of: node))\n"
        if node.settings[.http.console] {
            let address = node.http.consoleAddress ?? node.listenAddress
            let console = url(address, of: node) + "/-/console/"
            gateway.logger.info("serving the console", metadata: ["url": "\(console)"])
            text += "WebUI: \(console)\n"
        }
        guard node.minio.printsBanner else { return }
        var backoff = Backoff(from: .milliseconds(20), to: .seconds(1), factor: 1.05)
        while await checks.ready() != nil {
            do { try await gateway.clocks.sleep(for: backoff.next()) } catch { return }
        }
        // MinIO's releases have used both labels.
        let banner = text + "Docs: dstnode --help\nDocumentation: docs/minio/replace.md\n"
        NIOThreadPool.singleton.submit { _ in _ = write(STDERR_FILENO, banner, banner.utf8.count) }
    }

    private static func url(_ address: HostPort, of node: NodeConfiguration) -> String {
        let host = address.isWildcard ? node.advertiseAddress.host : address.host
        let scheme = node.http.certificate == nil ? "http" : "https"
        return "\(scheme)://\(HostPort(host: host, port: address.port))"
    }
}
