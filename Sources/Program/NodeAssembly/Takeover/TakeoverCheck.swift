import Core
import Foundation
import Logging
import MigrationJobs
import MinIOVolume
import NodeConfiguration

/// Decides whether the node takes over a MinIO volume, before anything is written to it. Blocks.
enum TakeoverCheck {
    private static let pollSeconds = 0.1

    /// - Returns: `nil` if there is none to read.
    /// - Throws: `TakeoverRefusal`.
    static func run(_ configuration: inout NodeConfiguration, logger: Logger) throws
        -> TakeoverVolume?
    {
        // Otherwise no drive has MinIO's files, or the node was there first.
        guard configuration.minio.usesOwnDirectories else { return nil }
        let own = MinIOService.ownDirectoryName
        let responsive = configuration.places.map(MinIOService.drive)
        let paths = configuration.minio.drives.filter(responsive.contains)
        let drives = TakeoverDrives(paths, ownDirectory: own)
        try drives.finishRemoval()
        let activity = drives.activity()
        let isKnown = drives.isKnown(activity)
        let hasMinIO = paths.contains { access($0 + "/.minio.sys", F_OK) == 0 }
        let found: VolumeLayout?
        do {
            found = try hasMinIO ? VolumeLayout.inspect(paths) : nil
        } catch {
            guard isKnown else { throw TakeoverRefusal("\(error)") }
            logger.warning("cannot read MinIO's volume", metadata: ["reason": "\(error)"])
            return nil
        }
        guard let layout = found else {
            for path in paths
            where ![own, ".minio.sys"].contains(where: { access("\(path)/\($0)", F_OK) == 0 }) {
                try DataPathCheck.refuseMinIOData(path)
            }
            return nil
        }
        let hasStarted = paths.contains { AllInOneLayout(path: "\($0)/\(own)").exists }
        guard configuration.isStandalone || configuration.isAllInOne && hasStarted else {
            throw TakeoverRefusal("only a single node, without seeds or discovery, can do that")
        }
        let store = VolumeStore(
            layout, staticKey: configuration.minio.staticKey?.bytes.value,
            rootCredentials: configuration.rootKey.map { "\($0.accessKey):\($0.secretKey.value)" },
            checksETags: !configuration.minio.hasRandomETags)
        try applyStoredSettings(
            of: store, to: &configuration, isFirstStart: !hasStarted, isKnown: isKnown,
            logger: logger)
        // A MinIO in file-system mode holds a lock, and writes nothing while it is idle.
        let isLocked = layout.isFileSystem ? drives.isLocked() : nil
        if isLocked == true { throw TakeoverRefusal(inUse: "it holds its lock on format.json") }
        try requireStoppedMinIO(
            paths, drives, activity, isKnown: isKnown || isLocked == false, logger: logger)
        for warning in layout.warnings {
            logger.warning("cannot read MinIO's volume", metadata: ["reason": "\(warning)"])
        }
        // The checks of the data directories report a failure, with its remedy.
        for drive in layout.drives where mkdir("\(drive)/\(own)", 0o700) == 0 {
            try DurableFile.syncDirectory(drive)
        }
        return TakeoverVolume(store, drives: drives, activity: activity.times)
    }

    private static func requireStoppedMinIO(
        _ paths: [String], _ drives: TakeoverDrives, _ activity: TakeoverDrives.Activity,
        isKnown: Bool, logger: Logger
    ) throws {
        switch MinIOProcesses.find(using: paths) {
        case .running(let process): throw TakeoverRefusal(inUse: "it runs as process \(process)")
        case .absent: return
        case .unknown: if isKnown { return }
        }
        let left = min(
            activity.quietAtMs - SystemClocks().wall.milliseconds,
            TakeoverDrives.quietMillisecondsMax)
        guard left > 0 else { return }
        logger.notice(
            "MinIO wrote to this volume recently: waiting to confirm that it has stopped",
            metadata: ["seconds": "\(left / 1_000 + 1)"])
        let end = ContinuousClock.now + .milliseconds(left)
        while ContinuousClock.now < end {
            Thread.sleep(forTimeInterval: pollSeconds)
            guard drives.activity().times == activity.times else {
                throw TakeoverRefusal(inUse: "it has just written to .minio.sys/tmp")
            }
        }
    }
}
