import Core

/// How data is stored, verified, repaired and deleted.
package struct DataDeclarations: Sendable {
    package let metadataRanges = TypedSetting<Int>(
        "METADATA_RANGES", .integer(1...64), default: "4",
        "Number of ranges that a new cluster splits its object index into, 1 to 64.")
    package let repairDelay = TypedSetting<Duration>(
        "REPAIR_DELAY", .duration(from: .seconds(10), to: .days(7)), default: "10m",
        "How long a node may be down before it is marked lost and its copies are rebuilt on other "
            + "nodes. A new value applies once all live coordinators have it.")
    package let repairRate = TypedSetting<Int>(
        "REPAIR_RATE", .size(min: 64 << 10), default: "256MiB", roles: [.storage],
        "Bytes per second that a storage node may copy for repair and rebalancing. It takes less "
            + "while clients are waiting. The disks of a process share it.")
    package let scrubInterval = TypedSetting<Duration?>(
        "SCRUB_INTERVAL", .intervalOrOff(), default: "7d", roles: [.storage],
        "How often every copy is read and verified; off leaves it to dstnode scrub start.")
    package let scrubRate = TypedSetting<Int>(
        "SCRUB_RATE", .size(min: 64 << 10), default: "64MiB", roles: [.storage],
        "Bytes per second that the scrub may read.")
    package let fsckInterval = TypedSetting<Duration?>(
        "FSCK_INTERVAL", .intervalOrOff(), default: "24h", roles: [.coordinator],
        "How often the catalogue is compared with the storage nodes, and its replicas with each "
            + "other; off leaves it to dstnode fsck and to reported damage.")
    package let inlineLimit = TypedSetting<Int>(
        "INLINE_LIMIT", .size(min: 0, max: Limits.inlineBytesMax), default: "8KiB",
        roles: [.gateway],
        "Objects up to this size are stored in the catalogue, on the coordinators; 0 to 8KiB.")
    package let directReads = TypedSetting<Bool>(
        "DIRECT_READS", .boolean, default: "false", roles: [.gateway, .storage],
        "true sends the stored ciphertext of large reads from storage nodes to gateways without "
            + "TLS, which is faster. Both must have it.")
    package let garbageGrace = TypedSetting<Duration>(
        "GARBAGE_GRACE", .duration(from: .seconds(1), to: .days(7)), default: "10m",
        "How long the chunks of deleted objects are kept.")
    package let undoWindow = TypedSetting<Duration?>(
        "UNDO_WINDOW", .undoWindow, roles: [.coordinator],
        "How long deleted and overwritten objects can be brought back with dstnode undo, up to "
            + "365d, or off. A new value applies once all live coordinators have it. Default: 3d "
            + "in a new cluster that does not set GARBAGE_GRACE, otherwise off.")
    package let sweepAge = TypedSetting<Duration>(
        "SWEEP_AGE", .duration(from: .seconds(1), to: .days(365)), default: "24h",
        "How long unreferenced chunks are kept. An upload of an object or a part that takes "
            + "longer is refused. Set the same value on all coordinators and storage nodes.")
    package let staleUploadsExpiry = TypedSetting<Duration?>(
        "STALE_UPLOADS_EXPIRY", .intervalOrOff(zeroIsOff: true), default: "7d",
        roles: [.coordinator],
        "How long an idle, incomplete multipart upload is kept; off keeps it forever.")
    package let lifecycleDay = TypedSetting<Duration>(
        "LIFECYCLE_DAY", .duration(from: .seconds(1), to: .days(1)), default: "24h",
        roles: [.coordinator],
        "The length of a day in the lifecycle rules of buckets, 1s to 24h. Shorten it only for "
            + "tests: objects then expire early.")
    package let lifecycleRate = TypedSetting<Int>(
        "LIFECYCLE_RATE", .integer(1...1_000_000), default: "10000", roles: [.coordinator],
        "Versions and uploads that one coordinator deletes per second by lifecycle rules, at "
            + "most. It examines at most five times as many.")
    package let upgradeFinalizeAfter = TypedSetting<Duration?>(
        "UPGRADE_FINALIZE_AFTER", .intervalOrOff(), default: "24h", roles: [.coordinator],
        "How long all nodes must run a new release before its features become active and the "
            + "previous release can no longer be put back; off waits for dstnode upgrade "
            + "finalize.")
}
