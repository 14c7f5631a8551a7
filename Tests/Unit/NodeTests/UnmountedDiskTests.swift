import Foundation
import Testing

@testable import NodeAssembly

@Suite struct UnmountedDiskTests {
    static let table = """
        # /dev/sdz /opt/dstorage/data xfs defaults 0 0
        UUID=1 / ext4 defaults 0 1
        /swapfile none swap sw 0 0
        LABEL=opt\t/opt/  ext4  defaults
        LABEL=data /opt/dstorage xfs noatime,nofail 0 0
        LABEL=other /opt/dstorage-2 xfs nofail 0 0
        LABEL=spaced /mnt/my\\040disk xfs
        /var/srv /srv none defaults,bind 0 0
        LABEL=big /mnt/big xfs nofail
        /mnt/big/objects /objects none bind,nofail
        /objects /chained none bind,nofail
        /mnt /all none rbind
        /same /same none bind,noexec
        incomplete
        """

    /// - Parameter mounts: The device number, the directory on the device, and the mount point.
    func missing(_ path: String, mounts: [String] = []) -> String? {
        let lines = (["8:1 / /"] + mounts).map { "30 1 \($0) rw - xfs /dev/disk rw" }
        return UnmountedDisk.missingMount(
            for: path, table: Self.table, mounts: lines.joined(separator: "\n"), resolving: { $0 })
    }

    @Test(arguments: [
        ("/opt/dstorage/data", "/opt/dstorage"),
        ("/opt//dstorage/", "/opt/dstorage"),
        ("/opt/dstorage-2/data", "/opt/dstorage-2"),
        ("/opt/elsewhere", nil),
        ("/mnt/my disk/data", "/mnt/my disk"),
        ("/srv/data", "/srv"),
        ("/same/data", nil),
        ("/var/lib/dstorage", nil),
    ])
    func findsTheUnmountedDiskAboveAPath(path: String, expected: String?) {
        #expect(missing(path, mounts: ["8:2 / /opt"]) == expected)
    }

    @Test func aPathOnItsOwnDiskPasses() {
        #expect(missing("/opt/dstorage/data") == "/opt")
        #expect(missing("/opt/dstorage/data", mounts: ["8:3 / /opt/dstorage"]) == nil)
    }

    /// systemd mounts each directory of `ReadWritePaths=` onto itself.
    @Test func aDirectoryMountedOntoItselfIsNotTheDisk() {
        #expect(missing("/srv/data", mounts: ["8:1 /srv /srv"]) == "/srv")
        #expect(missing("/srv/data", mounts: ["8:1 /var/srv /srv"]) == nil)
        let mounts = ["8:2 / /opt", "8:2 /dstorage /opt/dstorage"]
        #expect(missing("/opt/dstorage", mounts: mounts) == "/opt/dstorage")
    }

    @Test func aBindMountNeedsTheDiskOfItsSource() {
        let early = "8:1 /mnt/big/objects /objects"
        #expect(missing("/objects", mounts: [early]) == "/mnt/big")
        #expect(missing("/objects", mounts: [early, "8:4 / /mnt/big"]) == "/mnt/big")
        #expect(missing("/objects", mounts: ["8:4 / /mnt/big", "8:4 /objects /objects"]) == nil)
        #expect(
            missing("/chained", mounts: [early, "8:1 /mnt/big/objects /chained"]) == "/mnt/big")
        #expect(missing("/all/big", mounts: ["8:1 /mnt /all"]) == "/mnt/big")
        #expect(missing("/all/big", mounts: ["8:1 /mnt /all", "8:4 / /all/big"]) == nil)
        // A service's sandbox may hide the source.
        #expect(missing("/objects", mounts: ["8:4 /objects /objects"]) == nil)
    }

    @Test func followsDanglingLinksAndLeavesLoops() throws {
        let files = FileManager.default
        let base = UnmountedDisk.resolved(NSTemporaryDirectory()) + "/links-\(UUID())"
        try files.createDirectory(atPath: base + "/inner", withIntermediateDirectories: true)
        defer { try? files.removeItem(atPath: base) }
        try files.createSymbolicLink(atPath: base + "/inner/a", withDestinationPath: "../b")
        try files.createSymbolicLink(atPath: base + "/b", withDestinationPath: base + "/disk/data")
        try files.createSymbolicLink(atPath: base + "/loop", withDestinationPath: "loop")
        #expect(UnmountedDisk.resolved(base + "/inner/a/./node") == base + "/disk/data/node")
        #expect(UnmountedDisk.resolved(base + "/loop") == base + "/loop")
    }

    @Test func systemdRestartsTheNodeUntilTheDiskIsMounted() {
        #expect(ExitReason(UnmountedDisk.listed(path: "/opt/data", mountPoint: "/opt")).code == 75)
    }
}
