import Foundation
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

    /// - Parameters:
    ///   - diskBytes: The space that is used or free; 0 if that is unknown.
    ///   - reusableBytes: Free pages in the catalogue's files, which may never shrink.
    init(catalogue disk: HostDiskSpace.Reading, diskBytes: Int, reusableBytes: Int) {
        let isShort: Bool = disk.freeBytes + reusableBytes < diskBytes / 4
        // Gateways stop storing objects inline at the same point.
        self = disk.freeBytes < 2 * disk.reservedBytes ? .critical : isShort ? .short : .none
    }

    static func highest(_ pressures: some Sequence<Self>) -> Self {
        pressures.max { $0.rawValue < $1.rawValue } ?? .none
    }
}

extension RaftHost {
    package func spacePressure() async throws -> ProtoSpacePressure {
        guard let diskSpace else { return .none }
        return try await onReaderThread { [self] in
            ProtoSpacePressure(
                catalogue: diskSpace, diskBytes: diskBytes(),
                // A replica that cannot be read has no space to reuse.
                reusableBytes: handles.values.reduce(0) {
                    $0 + ((try? $1.store.reusableBytes) ?? 0)
                }
            )
        }
    }

    /// As `df` counts: without the blocks that the file system reserves. Blocks.
    static func diskBytes(at directory: String) -> Int {
        var disk = statvfs()
        guard statvfs(directory, &disk) == 0, disk.f_blocks >= disk.f_bfree else { return 0 }
        return Int(clamping: (disk.f_blocks - disk.f_bfree + disk.f_bavail) &* disk.f_frsize)
    }
}
