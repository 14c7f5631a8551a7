import Core
import Foundation
import Logging
import NIOPosix
import NodeConfiguration
import NodeSettings

/// Ends the log of a start: says that the process is ready, and where clients reach it.
enum StartBanner {
    static func run(_ host: NodeHost, checks: NodeChecks) async {
        var backoff = Backoff(from: .milliseconds(20), to: .seconds(1), factor: 1.05)
        while await checks.ready() != nil {
            do { try await host.clocks.sleep(for: backoff.next()) } catch { return }
        }
        let node: NodeConfiguration = host.configuration
        guard node.role == .gateway else {
            return host.logger.info("ready", metadata: ["address": "\(node.advertiseAddress)"])
        }
        let api: String = url(node.listenAddress, of: node)
        var metadata: Logger.Metadata = ["s3": "\(api)"]
        var text: String = "API: \(api)\n"
        if node.settings[.http.console] {
            let address: HostPort = node.http.consoleAddress ?? node.listenAddress
            let console: String = url(address, of: node) + "/-/console/"
            metadata["console"] = "\(console)"
            text += "WebUI: \(console)\n"
        }
        host.logger.info("ready", metadata: metadata)
        guard node.minio.printsBanner else { return }
        // Test libraries wait for MinIO's plain lines. Its releases have used both labels.
        let banner: String = text + "Docs: dstnode --help\nDocumentation: dstnode --help\n"
        NIOThreadPool.singleton.submit { _ in _ = write(STDERR_FILENO, banner, banner.utf8.count) }
    }

    private static func url(_ address: HostPort, of node: NodeConfiguration) -> String {
        let host: String = address.isWildcard ? node.advertiseAddress.host : address.host
        let scheme: String = node.http.certificate == nil ? "http" : "https"
        return "\(scheme)://\(HostPort(host: host, port: address.port))"
    }
}
