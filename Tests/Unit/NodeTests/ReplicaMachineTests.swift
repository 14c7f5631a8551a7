import Core
import Foundation
import Testing

@testable import NodeAssembly

/// How many seeded sequences each supervisor runs. `SUPERVISOR_SEEDS=10000` is the long form.
let supervisorSeeds =
    ProcessInfo.processInfo.environment["SUPERVISOR_SEEDS"].flatMap(UInt64.init) ?? 60

struct ReplicaMachineTests {
    @Test func `replicas survive added, removed, hung and outdated disks, and any crash`() {
        var counts: [String: Int] = [:]
        for seed in 1...supervisorSeeds {
            var machine = SimulatedMachine(seed: seed)
            for _ in 0..<600 {
                machine.injectFault()
                machine.tick()
            }
            machine.heal()
            #expect(machine.violations.isEmpty, "seed \(seed): \(machine.violations.prefix(3))")
            counts.merge(machine.counts, uniquingKeysWith: +)
        }
        for event in ["crash", "discard", "set aside", "delete secrets", "retire", "remove"] {
            #expect(counts[event, default: 0] > 0, "no sequence reached: \(event)")
        }
    }

    @Test func `replicas whose disks are mounted after the start join without a restart`() {
        var machine = SimulatedMachine(seed: 1)
        machine.run(seconds: 60)
        let late = machine.places.indices.filter { !machine.disks[$0].replicas.isEmpty }.dropFirst()
        #expect(late.count == 2)
        machine.crash()
        for index in late { machine.disks[index].isMounted = false }
        machine.run(seconds: 10)
        #expect(!machine.hasQuorum)
        for index in late { machine.disks[index].isMounted = true }
        machine.run(seconds: 10)
        #expect(machine.hasQuorum && machine.counts["crash"] == 1)
    }

    @Test func `the replicas that a recovery did not use are set aside, and not deleted`() {
        var machine = SimulatedMachine(seed: 2)
        machine.run(seconds: 60)
        machine.recover()
        machine.run(seconds: 120)
        #expect(machine.disks.flatMap(\.setAside).isEmpty, "nothing moves while on hold")
        machine.isOnHold = false
        machine.run(seconds: 60)
        #expect(machine.disks.flatMap(\.setAside).count == 2 && machine.violations.isEmpty)
    }
}
