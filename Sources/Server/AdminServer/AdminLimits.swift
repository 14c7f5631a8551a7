import Messages
import NIOCore

/// The limits of this module.
enum AdminLimits {
    /// Labels of keys and tokens. The bytes keep the system range's state within one message.
    static let keyLabelCharactersMax = 64
    static let keyLabelBytesMax = 128
    /// How long a cluster is looked for by a tool that asks coordinators itself.
    static let directFindTime = Duration.seconds(10)
    /// A question to all coordinators, for the status report.
    static let statusDeadline = TimeAmount.seconds(3)
    /// How long a migration's dry run waits for nodes that have just started to report their space.
    static let spaceReportTimeout = Duration.seconds(5)
    static let targetProbeTimeout = Duration.seconds(20)
    /// Together longer than the pause between two retries of a delivery, and the report of one.
    static let targetRecoveryPolls = 28
    static let targetRecoveryPoll = Duration.milliseconds(250)
    /// A target that takes longer is offline for `mc replicate status`.
    static let linkProbeTimeout = Duration.seconds(5)
    /// Of each of ``StartupFiles``.
    static let startupFileBytes = 64 << 10
    /// How long scrapes at MinIO's paths share one survey of the cluster.
    static let scrapeReuseMilliseconds: UInt64 = 2_000
    /// Of a definition, which leaves space for its revision and for pausing it.
    static let targetBytesMax = ChangeLogLimits.targetBytesMax - 1_024
    /// Replication destinations that are confirmed at once.
    static let confirmationsAtOnce = 16
    /// Refused changes in one response.
    static let deliveryFailuresMax = 1_000
    /// Missing copies are made within seconds, unless something stands in the way: then the status
    /// report says so.
    static let missingSecondsMax = 60
    /// With less room, in percent of what there is, a storage node is called nearly full, and all
    /// of them together: the cluster relieves a single one earlier, where others have room.
    static let nodeFreePercentMin: UInt64 = 5
    static let clusterFreePercentMin: UInt64 = 10
}
