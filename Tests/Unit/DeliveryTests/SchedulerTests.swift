import Core
import Messages
import Testing

@testable import Delivery

@Suite struct SchedulerTests {
    @Test("under random failures, each record is delivered once and in order", arguments: 0..<4)
    func randomFailures(seed: Int) {
        var random = SeededRandom(seed: UInt64(seed))
        let rig = SchedulerRig(seed % 2 == 0 ? .notification : .replication, batchMax: 1 + seed)
        rig.respond = { _, _ in random.next() % 3 == 0 ? .failed("busy") : .delivered() }
        rig.logFails = { _ in random.next() % 8 == 0 }
        for _ in 0..<15 {
            rig.add((0..<100).map { _ in "k\(random.next().trailingZeroBitCount)" })
            rig.run(random.next() % 3_000)
        }
        rig.run(3_600_000)
        #expect(rig.delivered.values.joined().sorted() == Array(1...1_500))
        #expect(rig.delivered.values.allSatisfy { $0 == $0.sorted() })
        #expect(rig.scheduler.isIdle && rig.queues[1] == [] && rig.parked.isEmpty)
    }

    @Test("other keys pass a stuck key with more records than fit in memory")
    func hotKey() {
        let rig = SchedulerRig()
        rig.respond = { $1 == "hot" ? nil : .delivered() }
        rig.add(Array(repeating: "hot", count: 1_200) + keys(20))
        rig.run(500)
        #expect(rig.deliveredCount == 20)
        rig.respond = { _, _ in .delivered() }
        rig.run(60_000)
        #expect(rig.delivered["hot"] == Array(1...1_200))
    }

    @Test("an outage parks nothing, bounds calls and memory, and ends within seconds")
    func outage() {
        let rig = SchedulerRig(batchMax: 10)
        rig.respond = { _, _ in .failed("down") }
        rig.add(keys(1_500))
        rig.run(600_000)
        #expect(rig.counts.batches < 230 && rig.counts.recordsRead == 1_024)
        #expect(rig.scheduler.failure?.reason == "bucket b1: down")
        rig.respond = { _, _ in .delivered() }
        rig.run(6_000)
        #expect(rig.deliveredCount == 1_500 && rig.parked.isEmpty && rig.scheduler.failure == nil)
        #expect(rig.counts.acks < 30)
    }

    @Test(
        "a record is parked only beside successes, and if the list has space", arguments: [0, 999])
    func parking(alreadyParked: Int) {
        let rig = SchedulerRig()
        rig.template.progress.failed = UInt64(alreadyParked)
        rig.respond = { $1 == "bad" ? .failed("500\n") : .delivered() }
        rig.add(["bad"])
        rig.run(300_000)
        #expect(rig.parked.isEmpty)
        for key in keys(60) {
            rig.add([key])
            rig.run(2 * SchedulerRig.step)
            #expect(rig.delivered[key] != nil)
            rig.run(1_000)
        }
        #expect(rig.parked == (alreadyParked == 0 ? ["keeps failing: 500\\n"] : []))
    }

    @Test("an overloaded target has nothing parked")
    func overload() {
        var random = SeededRandom(seed: 1)
        let rig = SchedulerRig()
        rig.respond = { _, _ in random.next() % 5 == 0 ? .delivered() : .failed("429") }
        rig.add(keys(300))
        rig.run(3_600_000)
        #expect(rig.deliveredCount == 300)
    }

    @Test("refusals fit an acknowledgement, and the key's delivery continues")
    func refusals() {
        let rig = SchedulerRig()
        let long = String(repeating: "€", count: 600)
        var outcomes: [DeliveryOutcome] = [
            .refused(long), .refused(""), .delivered(remoteVersion: long), .delivered(),
        ]
        rig.respond = { _, _ in outcomes.removeFirst() }
        rig.add(["k", "k", "k", "k"])
        rig.run(1_000)
        #expect(rig.parked.count == 3 && rig.parked.first?.utf8.count == 510)
        #expect(rig.delivered["k"] == [4])
    }

    @Test(
        "a bucket that is busy, fails or hangs does not hold up another",
        arguments: [DeliveryOutcome.delivered(), .failed("403"), nil])
    func fairness(outcome: DeliveryOutcome?) {
        let rig = SchedulerRig()
        rig.respond = { bucket, _ in bucket == 1 ? outcome : .delivered() }
        rig.add([], to: 2)
        rig.add(keys(1_000))
        rig.run(200)
        rig.add(keys(10, "other"), to: 2)
        rig.run(400)
        #expect(rig.queues[2] == [])
    }

    @Test("long transfers leave calls to small versions, also after an outage")
    func largeVersions() {
        let rig = SchedulerRig(.replication)
        var small = DeliveryOutcome.failed("down")
        rig.respond = { $1.hasPrefix("large") ? nil : small }
        rig.add(keys(20, "large"), size: 1 << 30)
        rig.add(keys(20))
        rig.run(10_000)
        small = .delivered()
        rig.run(4_000)
        #expect(rig.deliveredCount == 20 && rig.inFlight.count == 4)
    }

    @Test("replication sends a key's next record after the last one is acknowledged")
    func heldKey() {
        let rig = SchedulerRig(.replication)
        rig.logFails = { if case .acknowledge = $0 { true } else { false } }
        rig.add(["k", "k"])
        rig.run(5_000)
        #expect(rig.delivered["k"] == [1] && rig.scheduler.failure != nil)
        rig.logFails = { _ in false }
        rig.run(5_000)
        #expect(rig.delivered["k"] == [1, 2] && rig.scheduler.isIdle)
    }

    @Test("a consumer that is added again waits for its earlier calls")
    func addedAgain() {
        let rig = SchedulerRig()
        rig.respond = { _, _ in nil }
        let old = rig.add(["k"])
        rig.run(100)
        rig.scheduler.update(old, nil)
        rig.template.created = 2
        rig.add(["k"])
        rig.run(100)
        #expect(rig.inFlight.count == 1)
        rig.respond = { _, _ in .delivered() }
        rig.run(1_000)
        #expect(rig.delivered["k"]?.last == 2 && rig.scheduler.isIdle)
    }

    @Test("a scan that cannot continue backs off, and ends with its consumer's progress")
    func scans() {
        let rig = SchedulerRig(.replication)
        rig.template.progress.scan.startedMs = 1
        rig.add([])
        rig.run(30_000)
        #expect((10...16).contains(rig.counts.scans))
        rig.template.progress.clearScan()
        rig.add([])
        #expect(rig.scheduler.isIdle)
    }

    @Test("refused versions are retried at doubling intervals, and events never")
    func retries() {
        var consumer = ProtoConsumer.with { $0.progress.failed = 1 }
        let key = ConsumerKey(consumer, in: BucketID(rawValue: 0))
        var schedule = RetrySchedule()
        func seconds() -> [UInt64] {
            (0..<300).filter { schedule.due(among: [key: consumer], at: $0 * 1_000) == [key] }
        }
        consumer.spec.kind = .notification
        #expect(seconds() == [])
        consumer.spec.kind = .replication
        #expect(seconds() == [30, 90, 210])
    }

    @Test("a consumer's id is the same in every release")
    func consumerID() {
        #expect(
            ProtoConsumerSpec.id(kind: .replication, target: "t", destination: "d")
                == 0xfea88ffce7f25b58)
    }
}
