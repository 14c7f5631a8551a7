import Core
import Foundation
import Logging
import MigrationJobs
import MinIOVolume
import NodeConfiguration
import NodeSettings

extension TakeoverCheck {
    /// MinIO's stored server settings are not taken over, which must not widen access unnoticed.
    /// As in MinIO, a variable overrides them.
    static func refuseStoredRestrictions(
        _ layout: VolumeLayout, _ configuration: NodeConfiguration, isFirstStart: Bool,
        logger: Logger
    ) throws(TakeoverRefusal) {
        let environment = ProcessInfo.processInfo.environment
        let enablesRoot = environment["MINIO_API_ROOT_ACCESS"] == "on"
        let stored: ServerSettings?
        do {
            stored = try .read(layout, staticKey: configuration.minio.staticKey?.bytes.value)
        } catch is ServerSettings.WrongKey where isFirstStart {
            // The key would also encrypt this node's key ring, and be needed from then on.
            throw TakeoverRefusal(
                "MINIO_KMS_SECRET_KEY does not decrypt its settings (set the value that MinIO "
                    + "had, or remove the variable to start without what is encrypted)")
        } catch {
            let reason = "the access restrictions in config/config.json are unknown: \(error)"
            // A MinIO without other identities cannot have been used without its root key.
            if isFirstStart, !enablesRoot, ServerSettings.hasIdentities(layout) {
                throw TakeoverRefusal(
                    "\(reason) (fix that, or set MINIO_API_ROOT_ACCESS=on to start without them)")
            }
            logger.warning("cannot read MinIO's volume", metadata: ["reason": "\(reason)"])
            return
        }
        guard let stored else { return }
        for name in ["policy_plugin", "policy_opa"] where stored[name, "url"] != nil {
            throw TakeoverRefusal(
                "its setting \(name) asks for external authorization, which is not supported "
                    + "(remove it with `mc admin config reset` to use the stored policies)")
        }
        if stored["api", "root_access"] ?? "on" != "on", !enablesRoot {
            throw TakeoverRefusal(
                "its setting root_access disables the root key, which is not supported (set "
                    + "MINIO_API_ROOT_ACCESS=on to enable that key)")
        }
        if let origins = stored["api", "cors_allow_origin"], origins != "*",
            configuration.settings[.http.corsOrigins] == ["*"],
            environment["MINIO_API_CORS_ALLOW_ORIGIN"] != "*"
        {
            throw TakeoverRefusal(
                "its setting cors_allow_origin allows fewer origins than this node would (set "
                    + "MINIO_API_CORS_ALLOW_ORIGIN=\(origins.prefix(500)))")
        }
    }
}
