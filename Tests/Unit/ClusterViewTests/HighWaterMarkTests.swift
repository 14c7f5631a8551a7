import Core
import Foundation
import Logging
import Messages
import Testing

@testable import ClusterView

@Suite final class HighWaterMarkTests {
    private let directory = NSTemporaryDirectory() + "mark-\(UUID().uuidString)"
    private let now = MonotonicTime(milliseconds: 1)

    init() throws {
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: directory) }

    private func open(_ path: String? = nil) -> HighWaterMark {
        HighWaterMark(
            directory: path ?? directory,
            logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
    }

    private func reply(incarnation: UInt64 = 0, timeline: UInt64 = 0) -> ProtoWatchReply {
        .with {
            ($0.mark.incarnation, $0.mark.timeline) = (incarnation, timeline)
            $0.mark.positions = [.with { ($0.range, $0.term, $0.index) = (1, 2, 30) }]
        }
    }

    private func eventually(_ condition: () -> Bool) async throws -> Bool {
        for _ in 0..<3_000 where !condition() { try await Task.sleep(for: .milliseconds(10)) }
        return condition()
    }

    @Test func `the mark survives a restart, and a damaged file counts as none`() async throws {
        let mark = open()
        #expect(mark.advance(by: reply(timeline: 9), at: now) == nil)
        #expect(try await eventually { open().value == mark.value })
        #expect(open().index(of: RangeID(rawValue: 1)) == 30)
        let file = URL(filePath: directory + "/catalogue-mark")
        var bytes = try Data(contentsOf: file)
        bytes[bytes.count - 1] ^= 1
        try bytes.write(to: file)
        #expect(open().value == ProtoCatalogueMark())
    }

    @Test func `a lazy disk saves a position within a minute, and a new timeline at once`()
        async throws
    {
        let logger = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
        let mark = HighWaterMark(directory: directory, logger: logger, isLazy: { true })
        func isSaved(_ reply: ProtoWatchReply, after seconds: UInt64) -> Bool {
            _ = mark.advance(by: reply, at: MonotonicTime(milliseconds: 1 + seconds * 1_000))
            return open().value == reply.mark
        }
        var next = reply()
        #expect(try await eventually { isSaved(next, after: 0) })
        next.mark.positions[0].index += 1
        for _ in 0..<100 { #expect(!isSaved(next, after: 59)) }
        #expect(try await eventually { isSaved(next, after: 60) })
        next.mark.timeline += 1
        #expect(try await eventually { isSaved(next, after: 60) })
    }

    @Test func `a leader of an earlier incarnation or timeline is not followed`() {
        let mark = open()
        #expect(mark.advance(by: reply(incarnation: 5, timeline: 9), at: now) == nil)
        #expect(mark.advance(by: reply(incarnation: 4, timeline: 10), at: now) != nil)
        #expect(mark.advance(by: reply(incarnation: 5, timeline: 8), at: now) != nil)
        #expect(mark.value.timeline == 9)
    }

    @Test func `a file that cannot be written is a problem, not an outage`() async throws {
        let mark = open(directory + "/missing")
        #expect(mark.advance(by: reply(), at: now) == nil)
        #expect(try await eventually { mark.problem != nil })
    }
}
