import Core

/// Scheduled backups and their target.
package struct BackupDeclarations: Sendable {
    package let target = Setting(
        "BACKUP_TARGET", roles: [.gateway],
        "Where scheduled backups go: a directory, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or "
            + "https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX. Without it, none are "
            + "scheduled.")
    package let interval = TypedSetting<Duration>(
        "BACKUP_INTERVAL", .duration(from: .seconds(1), to: .days(30)), default: "24h",
        "Time between scheduled backups.")
    package let keep = TypedSetting<Int>(
        "BACKUP_KEEP", .integer(1...500), default: "7",
        "Number of scheduled backups to keep, 1 to 500. Deleted objects take up space until the "
            + "backups from before their deletion are pruned.")
    package let withData = TypedSetting<Bool>(
        "BACKUP_WITH_DATA", .boolean, default: "false",
        "Whether scheduled backups also copy the chunks, so that they survive the loss of every "
            + "disk. The target then needs space for all objects.")
    package let rate = TypedSetting<Int?>(
        "BACKUP_RATE", .size(min: 64 << 10),
        "The most bytes per second that a gateway writes to BACKUP_TARGET, such as 50MiB. "
            + "Default: no limit.")
    package let incrementalSize = TypedSetting<Int>(
        "BACKUP_INCREMENTAL_SIZE", .size(min: 4 << 10), default: "256MiB",
        "Of a catalogue range of this size or more, a scheduled backup writes only the pages that "
            + "have changed. With 1TiB, each backup is a full copy in its own directory.")
    package let s3Endpoint = Setting(
        "BACKUP_S3_ENDPOINT",
        "URL of the S3 service that holds the backups. Without it and the keys, Amazon S3 is used "
            + "with the instance's role.")
    package let s3Region = TypedSetting<String?>(
        "BACKUP_S3_REGION", .simpleName,
        "Region of the backup bucket. Default: us-east-1 with BACKUP_S3_ENDPOINT, else the "
            + "instance's region.")
    package let s3AccessKey = Setting(
        "BACKUP_S3_ACCESS_KEY", traits: [.file], "Access key for BACKUP_S3_ENDPOINT.")
    package let s3SecretKey = Setting(
        "BACKUP_S3_SECRET_KEY", traits: [.secret], "Secret key for BACKUP_S3_ENDPOINT.")
    package let s3CAFile = Setting(
        "BACKUP_S3_CA_FILE", "PEM certificates to trust for the backup store, besides the system's."
    )
}
