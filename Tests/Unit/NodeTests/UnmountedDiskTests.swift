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
        incomplete
        """

    @Test(arguments: [
        ("/opt/dstorage/data", ["/opt", "/opt/dstorage"]),
        ("/opt//dstorage/", ["/opt", "/opt/dstorage"]),
        ("/opt/dstorage-2/data", ["/opt", "/opt/dstorage-2"]),
        ("/mnt/my disk/data", ["/mnt/my disk"]),
        ("/srv/data", []),
        ("/var/lib/dstorage", []),
    ])
    func findsTheMountPointsAboveAPath(path: String, expected: [String]) {
        #expect(UnmountedDisk.mountPoints(above: path, table: Self.table) == expected)
    }

    @Test func systemdRestartsTheNodeUntilTheDiskIsMounted() {
        #expect(ExitReason(UnmountedDisk(path: "/opt/data", mountPoint: "/opt")).code == 75)
    }
}
