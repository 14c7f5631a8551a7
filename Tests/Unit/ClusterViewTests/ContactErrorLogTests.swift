import Core
import Testing

@testable import ClusterView

private func at(_ milliseconds: UInt64) -> MonotonicTime {
    MonotonicTime(milliseconds: milliseconds)
}

@Suite struct ContactErrorLogTests {
    @Test func `the brief form leaves out socket errors`() {
        var troubles = ContactErrorLog()
        troubles.add(ContactProblem(.unreachable("connection refused"), at: "b:9000"))
        troubles.add("a:9000: knows no leader")
        let text: String? = troubles.roundEnded(now: at(0))
        #expect(text == "a:9000: knows no leader; b:9000: unreachable (connection refused)")
        #expect(troubles.problem?.brief == "a:9000: knows no leader; b:9000 is unreachable")
    }

    @Test func `a problem is logged once, and again when it changes`() {
        var troubles = ContactErrorLog()
        troubles.add("b:9000: no answer in time")
        troubles.add("a:9000: knows no leader")
        let first = "a:9000: knows no leader; b:9000: no answer in time"
        #expect(troubles.text == nil)
        #expect(troubles.roundEnded(now: at(1_000)) == first)
        #expect(troubles.text == first)

        troubles.add("b:9000: no answer in time")
        troubles.add("a:9000: knows no leader")
        #expect(troubles.roundEnded(now: at(60_000)) == nil)

        troubles.add("a:9000: knows no leader")
        #expect(troubles.roundEnded(now: at(61_000)) == "a:9000: knows no leader")
    }

    @Test func `a problem that keeps changing is logged at a limited rate`() {
        var troubles = ContactErrorLog()
        var said = 0
        for round in 0..<400 {
            troubles.add("a:9000: trouble \(round)")
            if troubles.roundEnded(now: at(UInt64(round) * 100)) != nil { said += 1 }
        }
        // 40 s, a line every 5 s.
        #expect(said == 8)
        #expect(troubles.text == "a:9000: trouble 399")
    }

    @Test func `a change that was rate limited is logged later`() {
        var troubles = ContactErrorLog()
        troubles.add("a")
        #expect(troubles.roundEnded(now: at(0)) == "a")
        for time in stride(from: UInt64(1_000), to: 5_000, by: 1_000) {
            troubles.add("b")
            #expect(troubles.roundEnded(now: at(time)) == nil)
            #expect(troubles.text == "b")
        }
        troubles.add("b")
        #expect(troubles.roundEnded(now: at(5_000)) == "b")
    }

    @Test func `the number of problems in one line is bounded`() {
        var troubles = ContactErrorLog()
        for number in 0..<100 { troubles.add("node \(number)") }
        let text = troubles.roundEnded(now: at(0)) ?? ""
        #expect(text.split(separator: ";").count == ClusterViewLimits.contactErrorsMax)
        #expect(troubles.roundEnded(now: at(9_000))?.contains("check discovery") == true)
    }
}
