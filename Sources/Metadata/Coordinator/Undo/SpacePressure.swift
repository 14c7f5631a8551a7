import Messages
import Placement

/// How urgently a disk needs the space that the undo history takes.
extension ProtoSpacePressure {
    /// A storage node refuses chunks before its disk is full, so only the rest counts.
    init(storage disk: DiskUse) {
        let free: UInt64 =
            disk.freeBytes - min(disk.freeBytes, UInt64(PlacementLimits.refusalBytes))
        let all: UInt64 = free / 2 + disk.usedBytes / 2
        self = free / 2 < all / 16 ? .critical : free / 2 < all / 4 ? .short : .none
    }

    static func highest(_ pressures: some Sequence<Self>) -> Self {
        pressures.max { $0.rawValue < $1.rawValue } ?? .none
    }
}
