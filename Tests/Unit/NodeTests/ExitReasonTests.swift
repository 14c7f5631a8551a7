import ChunkStore
import Cloud
import Coordinator
import Core
import Foundation
import RaftLog
import Testing
import Wire

@testable import ClusterView
@testable import CLI
@testable import NodeAssembly

@Suite struct ExitReasonTests {
    private struct Other: Error {}

    @Test func `an error that needs an operator exits with code 78`() {
        let errors: [any Error] = [
            DataDirectoryError.full(path: "/d"), DataDirectoryError.readOnly(path: "/d"),
            PortListenerError.addressInUse("0.0.0.0:9000"), TrustError.badSecret("too short"),
            FormationError.unreadable("formation.json is damaged"),
            HeartbeatRefused(reason: "node 1 was removed", isFinal: true),
            RaftHostError.logLost(.system),
            RaftHostError.logRolledBack(.system, "ends at 3"),
            RaftHostError.log(.corrupt(file: "1.log", offset: 7, what: "checksum")),
            RaftHostError.catalogue(.system, .damaged(path: "/d", detail: "x")),
            RaftHostError.catalogue(
                .system, .unsupportedFeatureVersion(path: "/d", found: 2, known: 1)),
            ChunkStoreError.unusable("the file 'store' is damaged"),
            CloudError.badEndpoint(name: "DST_AWS_EC2_ENDPOINT", value: "x"),
        ]
        for error in errors {
            #expect(ExitReason(error).exitCode.rawValue == 78, "\(error)")
        }
    }

    @Test func `a transient error exits with code 75, and any other failure with 1`() {
        let taken = ExitReason(HeartbeatRefused(reason: "NODE_ID 's1' belongs", isFinal: false))
        #expect(taken.exitCode.rawValue == 75)
        #expect(taken.description == "NODE_ID 's1' belongs")
        let early = ExitReason(PortListenerError.notLocal("10.0.0.11:9000"))
        #expect(early.exitCode.rawValue == 75)
        #expect(ExitReason(DataDirectoryError.locked(path: "/d")).exitCode.rawValue == 75)
        let errors: [any Error] = [
            Other(), CancellationError(), FormationError.notSaved("disk"),
            RaftHostError.stopped("fsync"), RaftHostError.log(.full),
        ]
        for error in errors { #expect(ExitReason(error).exitCode.rawValue == 1, "\(error)") }
    }

    @Test func `the exit reason states the remedy`() {
        let damaged = ExitReason(
            RaftHostError.log(.corrupt(file: "1.log", offset: 7, what: "checksum")))
        #expect(damaged.description.contains("1.log"))
        #expect(damaged.description.contains("empty DATA_PATH"))
        let old = ExitReason(
            RaftHostError.catalogue(
                .system, .unsupportedFeatureVersion(path: "/d", found: 2, known: 1)))
        #expect(old.description.hasSuffix("upgrade dstnode on this node"))
        #expect(
            ExitReason(PortListenerError.addressInUse("0.0.0.0:9000")).description
                .contains("set LISTEN_ADDRESS"))
    }
}
