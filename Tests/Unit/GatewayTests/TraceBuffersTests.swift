import AdminAPI
import HTTPServer
import S3
import Testing

@testable import RequestTrace

@Suite struct TraceBuffersTests {
    private func outcome(nanoseconds: Int64 = 1) -> TraceOutcome {
        TraceOutcome(
            operation: "GetObject", reply: Reply(200), code: "", nanoseconds: nanoseconds,
            firstByteNanoseconds: 0)
    }

    @Test func `a full buffer counts what it drops, and one without polls expires`() throws {
        let poll = TracePoll(listener: 1, filter: try TraceFilter(minIO: S3Query("")))
        let fitting = TraceLimits.bufferBytesMax / TraceRecord().bytes
        var buffers = TraceBuffers()
        _ = buffers.take(poll, now: 0)
        for _ in 0..<fitting + 5 { buffers.add(TraceRecord(), outcome()) }
        let full = buffers.take(poll, now: 0)
        #expect(full?.records.count == fitting && full?.dropped == 5 && full?.isFirst == false)
        let isWanted = buffers.wants(outcome(), now: TraceLimits.lifetimeMilliseconds)
        #expect(!isWanted && buffers.isEmpty)
        let late = buffers.take(poll, now: TraceLimits.lifetimeMilliseconds)
        #expect(late?.isFirst == true)
    }

    @Test(arguments: [("250µs", 250_000), ("1m0.5s", 60_500_000_000)])
    func `a threshold is a duration as Go writes it`(text: String, least: Int64) throws {
        let filter = try TraceFilter(minIO: S3Query("threshold=" + text))
        #expect(filter.accepts(outcome(nanoseconds: least)))
        #expect(!filter.accepts(outcome(nanoseconds: least - 1)))
    }
}
