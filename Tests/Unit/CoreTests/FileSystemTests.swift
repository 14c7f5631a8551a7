import Core
import Testing

struct FileSystemTests {
    private let table = """
        21 1 254:0 / / rw - ext4 /dev/vda rw
        30 21 0:41 / /mnt/pool rw shared:5 - btrfs /dev/sdb rw,subvol=/
        31 21 0:41 /two /mnt/my\\040disk rw - btrfs /dev/sdb rw,subvol=/two
        32 21 0:44 / /mnt/other rw - btrfs /dev/sdc rw
        40 21 0:50 / /tank/a rw - zfs tank/a rw
        41 21 0:51 / /tank/b rw - zfs tank/media/b rw
        42 21 0:52 / /tank2 rw - zfs tank2 rw
        """

    private func pool(_ path: String, _ device: UInt64) -> String {
        FileSystem(realPath: path, device: device, mountTable: table).pool
    }

    @Test func `subvolumes of one btrfs file system are one pool`() {
        #expect(pool("/mnt/pool/one", 42) == pool("/mnt/my disk/data", 43))
        #expect(pool("/mnt/pool/one", 42) != pool("/mnt/other", 45))
        #expect(pool("/mnt/pool/one", 42) != pool("/mnt/poolside", 1))
    }

    @Test func `datasets of one ZFS pool are one pool`() {
        #expect(pool("/tank/a", 50) == pool("/tank/b/data", 51))
        #expect(pool("/tank/a", 50) != pool("/tank2", 52))
        #expect(FileSystem(realPath: "/tank/a", device: 50, mountTable: table).isCopyOnWrite)
        #expect(!FileSystem(realPath: "/srv", device: 1, mountTable: table).isCopyOnWrite)
    }
}
