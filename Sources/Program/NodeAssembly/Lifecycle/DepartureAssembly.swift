import Cloud
import Core
import Logging
import NodeConfiguration
import NodeSettings

/// Starts a ``DepartureWatch`` on the cloud that `LIFECYCLE` selects, to poll for this machine's
/// termination notice.
enum DepartureAssembly {
    /// Runs until cancelled.
    static func run(_ host: NodeHost, _ node: DepartureHooks) async {
        guard let cloud = await cloud(host) else { return }
        host.logger.info(
            "watching for instance termination notices", metadata: ["cloud": "\(cloud)"])
        let watch = host.clouds.lifecycle(
            of: cloud, hookTimeout: host.configuration.settings[.node.terminationHookTimeout])
        // systemd joins several directories with colons.
        let runtime = SettingText.environment["RUNTIME_DIRECTORY"]?.split(separator: ":").first
        await DepartureWatch(
            watch: watch, node: node, clocks: host.clocks, logger: host.logger,
            safeMarkerPath: runtime.map { "\($0)/safe-to-terminate" }
        ).run()
    }

    /// - Returns: `nil` if there is no cloud to poll, or when cancelled.
    private static func cloud(_ host: NodeHost) async -> Cloud? {
        switch host.configuration.settings[.node.lifecycle] {
        case .none: return nil
        case .aws: return .aws
        case .gcp: return .gcp
        case .azure: return .azure
        case .cloud: break
        }
        var isLogged = false
        while !Task.isCancelled {
            do throws(CloudError) {
                return try await host.clouds.detect()
            } catch {
                if !isLogged {
                    host.logger.warning(
                        "LIFECYCLE=cloud: cannot detect the cloud provider; retrying",
                        metadata: ["error": "\(error)"])
                }
                isLogged = true
            }
            try? await Task.sleep(for: DepartureLimits.detectionPause)
        }
        return nil
    }
}
