import ArgumentParser
import NodeConfiguration
import NodeSettings
import Testing

@testable import CLI

@Suite struct SettingFlagsTests {
    @Test(arguments: Setting.all)
    func `every setting is a flag`(setting: Setting) throws {
        for name in [setting.flag, setting.shortFlag].compactMap({ $0 }) {
            let flags = try SettingFlags.parse(["--\(name)", "value"])
            #expect(flags.given == [setting.isSecret ? setting.fileKey : setting.key: "value"])
        }
    }

    @Test func `a shell's expansion of paths becomes one list`() throws {
        let flags = try SettingFlags.parse(["--data-paths", "/a", "/b", "--zone", "z"])
        #expect(flags.given == ["data_paths": "/a,/b", "zone": "z"])
    }

    @Test(arguments: Setting.all.filter(\.isSecret))
    func `no secret is a flag`(setting: Setting) {
        let name = setting.key.replacing("_", with: "-")
        #expect(throws: (any Error).self) { try SettingFlags.parse(["--\(name)", "value"]) }
    }

    @Test func `the deployment guide's line is understood`() throws {
        let line =
            "--node-type coordinator --node-id c1 --address 0.0.0.0:9000 --data-path "
            + "/opt/dstorage/data --seeds a:9000,b:9000,c:9000 --capacity 100 --replication 3 "
            + "--discovery static"
        let flags = try SettingFlags.parse(line.split(separator: " ").map(String.init))
        #expect(flags.given.count == 8)
        #expect(flags.given["seed_nodes"] == "a:9000,b:9000,c:9000")
    }
}
