import Foundation
import Messages

extension ProtoSpacePressure {
    /// - Parameters:
    ///   - diskBytes: The space that is used or free; 0 if that is unknown.
    ///   - reusableBytes: Free pages in the catalogue's files, which may never shrink.
    init(catalogue disk: HostDiskSpace.Reading, diskBytes: Int, reusableBytes: Int) {
        let isShort: Bool = disk.freeBytes + reusableBytes < diskBytes / 4
        // Gateways stop storing objects inline at the same point.
        self = disk.freeBytes < 2 * disk.reservedBytes ? .critical : isShort ? .short : .none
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
    package static func diskBytes(at directory: String) -> Int {
        var disk = statvfs()
        guard statvfs(directory, &disk) == 0, disk.f_blocks >= disk.f_bfree else { return 0 }
        return Int(clamping: (disk.f_blocks - disk.f_bfree + disk.f_bavail) &* disk.f_frsize)
    }
}
