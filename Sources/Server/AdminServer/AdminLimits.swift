import Messages
import NIOCore

/// The limits of this module.
enum AdminLimits {
    /// Labels of keys and tokens. The byte limit keeps the system range's state within one message.
    static let keyLabelCharactersMax = 64
    static let keyLabelBytesMax = 128
    /// How long ``DirectTokens`` searches for a cluster.
    static let directFindTimeout = Duration.seconds(10)
    /// The timeout of the status report's request to all coordinators.
    static let statusDeadline = TimeAmount.seconds(3)
    /// How long a migration's dry run waits for nodes that have just started to report their space.
    static let spaceReportTimeout = Duration.seconds(5)
    static let targetProbeTimeout = Duration.seconds(20)
    /// In total longer than the pause between two retries of a delivery, plus the report of one.
    static let targetRecoveryPolls = 28
    static let targetRecoveryPoll = Duration.milliseconds(250)
    /// A target that takes longer is offline for `mc replicate status`.
    static let linkProbeTimeout = Duration.seconds(5)
    /// How much of each of the ``StartupFiles`` is hashed.
    static let startupFileBytes = 64 << 10
    /// How long scrapes at MinIO's paths share one survey of the cluster.
    static let scrapeReuseMilliseconds: UInt64 = 2_000
    /// The largest definition of a target. The margin is for its revision and its paused flag.
    static let targetBytesMax = ChangeLogLimits.targetBytesMax - 1_024
    /// Replication destinations that are confirmed at once.
    static let confirmationsInFlightMax = 16
    /// The most failed deliveries that one response lists.
    static let deliveryFailuresMax = 1_000
    /// Missing copies are normally repaired within seconds. The status reports a problem when one
    /// is missing for longer than this.
    static let missingSecondsMax = 60
    /// The percentage of free space below which one storage node, or the whole cluster, is reported
    /// as nearly full. Rebalancing relieves a single node earlier if others have space.
    static let nodeFreePercentMin: UInt64 = 5
    static let clusterFreePercentMin: UInt64 = 10
}
