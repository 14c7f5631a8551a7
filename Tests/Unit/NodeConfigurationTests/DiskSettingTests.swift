import Foundation
import Testing

@testable import NodeConfiguration

struct DiskSettingTests {
    private func load(_ settings: [String: String]) throws -> NodeConfiguration {
        let common = [
            "NODE_TYPE": "all", "ROOT_ACCESS_KEY": "root", "ROOT_SECRET_KEY": "u7Qw2-xk9Lr4",
        ]
        return try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: common.merging(settings) { $1 }, yamlPath: nil,
                machine: .init(hostName: "host", address: "127.0.0.1"))
        ).configuration
    }

    @Test(arguments: [
        ("/a, /b/\n//c/./d", "/a /b /c/d"), ("/d{1...3}/x", "/d1/x /d2/x /d3/x"),
        ("/d{09..10},/d1", "/d09 /d10 /d1"), ("/{1...2}-{9...10}", "/1-9 /1-10 /2-9 /2-10"),
    ]) func `lists and ranges expand`(text: String, paths: String) throws {
        #expect(try PathList.parse(text) == paths.listItems)
    }

    @Test(arguments: [
        ("/a,,/b", "empty entry"), ("/a,", "empty entry"), ("/a,/b,/a/", "entries 1 and 3"),
        ("/d{1...3},/d2", "/d2 twice"), ("/a/b,/a", "/a/b is inside /a"), ("a", "absolute"),
        ("/", "absolute"), ("/a/../b", "absolute"), ("/a:/b", "single path"),
        ("/d*", "single path"),
        ("/d{2...1}", "range"), ("/d{1...2", "range"), ("/d}{", "range"), ("/d{a...b}", "range"),
        ("/d{1...4000000000}", "more than 64"), ("/" + String(repeating: "x", count: 255), "256"),
    ]) func `a wrong list is refused`(text: String, complaint: String) {
        let defect = #expect(throws: PathList.Defect.self) { try PathList.parse(text) }
        #expect(defect?.text.contains(complaint) == true)
    }

    @Test(arguments: 1...4) func `a single node keeps up to three copies`(count: Int) throws {
        var settings = ["DATA_PATHS": "/no/d{1...\(count)}"]
        let node = try load(settings)
        #expect(node.replicationFactor == min(3, count))
        #expect(node.configuration(of: .coordinator).machine == "host")
        settings["REPLICATION_FACTOR"] = "5"
        let refusal = #expect(throws: ConfigurationProblems.self) { try load(settings) }
        #expect(refusal?.description.contains("need 5 disks, and DATA_PATHS has \(count)") == true)
    }

    @Test func `the capacity is per disk`() throws {
        func capacities(_ text: String) throws -> [String: Int] {
            try load(["DATA_PATHS": "/a,/b", "CAPACITY_GB": text]).disks.capacityBytes
        }
        #expect(try capacities("").isEmpty)
        #expect(try capacities("1GiB") == ["/a": 1 << 30, "/b": 1 << 30])
        #expect(try capacities("auto, 2") == ["/b": 2_000_000_000])
        for wrong in ["1,2,3", "1,", "1,1MiB"] {
            #expect(throws: ConfigurationProblems.self) { try capacities(wrong) }
        }
    }
}
