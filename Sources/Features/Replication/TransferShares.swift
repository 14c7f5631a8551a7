import Core
import ObjectStore

/// The part of a gateway's memory that transfers to one target may hold, so that a slow target
/// does not take it from clients. Large objects have their own, so that others need not wait.
struct TransferShares: Sendable {
    private let ordinary: PacedTransfer
    private let large: PacedTransfer

    init(gatewayBytes: Int, _ settings: S3TargetSettings) {
        func share(streams: Int) -> PacedTransfer {
            let bytes = gatewayBytes / ReplicationLimits.memoryDivisor
            // The transport applies the bandwidth limit.
            return PacedTransfer(
                share: MemoryShare(bytes: bytes, clocks: SystemClocks()),
                streamsMax: settings.streams(upTo: streams), timeout: ReplicationLimits.memoryWait,
                pace: { _ in })
        }
        ordinary = share(streams: ReplicationLimits.changes)
        large = share(streams: ReplicationLimits.largeStreams)
    }

    func transfer(ofBytes size: Int) -> PacedTransfer {
        size >= ReplicationLimits.largeBytes ? large : ordinary
    }
}
