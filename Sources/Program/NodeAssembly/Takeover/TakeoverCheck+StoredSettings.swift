import Core
import Foundation
import Logging
import MigrationJobs
import MinIOVolume
import NodeConfiguration
import NodeSettings

extension TakeoverCheck {
    /// Carries over, refuses or logs each of MinIO's stored server settings.
    ///
    /// - Parameter isKnown: This node has served the volume, and MinIO has not run since. A refusal
    ///   would then only stop a node whose operator has seen the setting or changed its targets.
    static func applyStoredSettings(
        of store: VolumeStore, to configuration: inout NodeConfiguration, isFirstStart: Bool,
        isKnown: Bool, logger: Logger
    ) throws(TakeoverRefusal) {
        let environment = ProcessInfo.processInfo.environment
        var values =
            try readSettings(of: store, isFirstStart: isFirstStart, logger: logger)?.values ?? [:]
        // With this variable too, the users in the volume are not the ones that MinIO has used.
        var given = environment
        if let endpoints = given.removeValue(forKey: "MINIO_ETCD_ENDPOINTS") {
            values["etcd"] = ["_": ["endpoints": endpoints]]
        }
        let stored = StoredMinIOSettings(values, environment: given, service: configuration.minio)
        if let refusal = stored.refusals.first(where: { !isKnown || $0.appliesToEveryStart }) {
            throw TakeoverRefusal(refusal.text)
        }
        if let origins = values["api"]?["_"]?["cors_allow_origin"], !["", "*"].contains(origins),
            configuration.settings[.http.corsOrigins] == ["*"],
            environment["MINIO_API_CORS_ALLOW_ORIGIN"] != "*"
        {
            throw TakeoverRefusal(
                "its setting cors_allow_origin allows fewer origins than this node would (set "
                    + "MINIO_API_CORS_ALLOW_ORIGIN=\(origins.prefix(500)))")
        }
        for (setting, advice) in stored.ignored + stored.refusals.map({ ($0.text, "review it") }) {
            logger.warning(
                "a stored setting of MinIO is not carried over",
                metadata: ["setting": "\(setting.printable)", "advice": "\(advice)"])
        }
        // A target that variables declare is applied at each start, with its stored settings.
        let declared = configuration.minio.targets.value
        configuration.minio.targets = Redacted(
            stored.targets.filter { !isKnown || declared.keys.contains($0.key) })
    }

    private static func readSettings(of store: VolumeStore, isFirstStart: Bool, logger: Logger)
        throws(TakeoverRefusal) -> ServerSettings?
    {
        do {
            return try .read(store)
        } catch is ServerSettings.WrongKey where isFirstStart {
            // The key would also encrypt this node's key ring, and be needed from then on.
            throw TakeoverRefusal(
                "MINIO_KMS_SECRET_KEY does not decrypt its settings (set the value that MinIO "
                    + "had, or remove the variable to start without what is encrypted)")
        } catch {
            let reason = "the access restrictions in config/config.json are unknown: \(error)"
            let enablesRoot = ProcessInfo.processInfo.environment["MINIO_API_ROOT_ACCESS"] == "on"
            // A MinIO without other identities cannot have been used without its root key.
            if isFirstStart, !enablesRoot, ServerSettings.hasIdentities(store.layout) {
                throw TakeoverRefusal(
                    "\(reason) (fix that, or set MINIO_API_ROOT_ACCESS=on to start without them)")
            }
            logger.warning("cannot read MinIO's volume", metadata: ["reason": "\(reason)"])
            return nil
        }
    }
}
