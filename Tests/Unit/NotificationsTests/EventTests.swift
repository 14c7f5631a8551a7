import EventSinks
import Foundation
import Messages
import S3
import Testing

@testable import Notifications

/// What a running cluster cannot easily be made to do. test_notifications.py has the rest.
@Suite struct EventTests {
    @Test func `omitted rules keep the prefix that released nodes have stored`() {
        #expect(NotificationConfiguration.omissionPrefix == "Rule ")
    }

    @Test func `an event keeps its id through a retry and a restore`() throws {
        func message(_ record: ProtoChangeRecord, timeline: UInt64 = 0) throws -> EventMessage {
            try #require(EventEncoder(.init(), region: "", timeline: timeline).message(record))
        }
        var record = ProtoChangeRecord.with { ($0.kind, $0.sequence, $0.nonce) = (.put, 10, 7) }
        let first = try message(record)
        (record.sequence, record.firstSequence) = (20, 10)
        #expect(try message(record) == first)
        let restored = try message(record, timeline: 1)
        #expect(restored.id == first.id && first.body.lexicographicallyPrecedes(restored.body))
        record.nonce = 8
        #expect(try message(record).id != first.id)
    }

    @Test(arguments: [EventFormat.s3, .minio, .listen])
    func `the name of each event selects it`(format: EventFormat) throws {
        for kind in ProtoChangeKind.allCases where kind != .unknown {
            let name = try #require(format.name(of: .with { $0.kind = kind }))
            #expect(try format.kinds(of: ["s3:" + name]) & kind.bit != 0)
        }
    }

    @Test func `a mirror does not delete an object whose old version expires`() {
        let record = ProtoChangeRecord.with { ($0.kind, $0.isVersioned) = (.expire, true) }
        #expect(EventFormat.listen.name(of: record) == "LifecycleExpiration:Delete")
        #expect(EventFormat.minio.name(of: record) == "ObjectRemoved:Delete")
    }

    @Test func `a listener detects that its queue was replaced`() throws {
        func list(_ revision: UInt64, created: [UInt64], isFull: Bool) -> ProtoConsumerList {
            var list = ProtoConsumerList.with { ($0.revision, $0.isFull) = (revision, isFull) }
            list.consumers = created.map { value in .with { $0.created = value } }
            return list
        }
        var state = WatchState(id: 0)
        try state.polled(list(5, created: [2], isFull: true))
        try state.polled(list(6, created: [], isFull: false))
        for (revision, created): (UInt64, [UInt64]) in [(4, [2]), (9, [8]), (9, [])] {
            var copy = state
            #expect(throws: S3Error.watchLost) {
                try copy.polled(list(revision, created: created, isFull: true))
            }
        }
    }
}
