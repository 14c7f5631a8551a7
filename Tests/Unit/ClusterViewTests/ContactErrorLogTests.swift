import Core
import Testing

@testable import ClusterView

private func at(_ milliseconds: UInt64) -> MonotonicTime {
    MonotonicTime(milliseconds: milliseconds)
}

@Suite struct ContactErrorLogTests {
    @Test func `the brief form leaves out socket errors`() {
        var errorLog = ContactErrorLog()
        errorLog.add(ContactProblem(.unreachable("connection refused"), at: "b:9000"))
        errorLog.add("a:9000: knows no leader")
        let text: String? = errorLog.roundEnded(now: at(0))
        #expect(text == "a:9000: knows no leader; b:9000: unreachable (connection refused)")
        #expect(errorLog.problem?.brief == "a:9000: knows no leader; b:9000 is unreachable")
    }

    @Test func `a problem is logged once, and again when it changes`() {
        var errorLog = ContactErrorLog()
        errorLog.add("b:9000: no answer in time")
        errorLog.add("a:9000: knows no leader")
        let first = "a:9000: knows no leader; b:9000: no answer in time"
        #expect(errorLog.text == nil)
        #expect(errorLog.roundEnded(now: at(1_000)) == first)
        #expect(errorLog.text == first)

        errorLog.add("b:9000: no answer in time")
        errorLog.add("a:9000: knows no leader")
        #expect(errorLog.roundEnded(now: at(60_000)) == nil)

        errorLog.add("a:9000: knows no leader")
        #expect(errorLog.roundEnded(now: at(61_000)) == "a:9000: knows no leader")
    }

    @Test func `a problem that keeps changing is logged at a limited rate`() {
        var errorLog = ContactErrorLog()
        var logCount = 0
        for round in 0..<400 {
            errorLog.add("a:9000: trouble \(round)")
            if errorLog.roundEnded(now: at(UInt64(round) * 100)) != nil { logCount += 1 }
        }
        // 40 s, a line every 5 s.
        #expect(logCount == 8)
        #expect(errorLog.text == "a:9000: trouble 399")
    }

    @Test func `a change that was rate limited is logged later`() {
        var errorLog = ContactErrorLog()
        errorLog.add("a")
        #expect(errorLog.roundEnded(now: at(0)) == "a")
        for time in stride(from: UInt64(1_000), to: 5_000, by: 1_000) {
            errorLog.add("b")
            #expect(errorLog.roundEnded(now: at(time)) == nil)
            #expect(errorLog.text == "b")
        }
        errorLog.add("b")
        #expect(errorLog.roundEnded(now: at(5_000)) == "b")
    }

    @Test func `the number of problems in one line is bounded`() {
        var errorLog = ContactErrorLog()
        for number in 0..<100 { errorLog.add("node \(number)") }
        let text = errorLog.roundEnded(now: at(0)) ?? ""
        #expect(text.split(separator: ";").count == ClusterViewLimits.contactErrorsMax)
        #expect(errorLog.roundEnded(now: at(9_000))?.contains("check discovery") == true)
    }
}
