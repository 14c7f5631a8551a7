import Core
import Testing

@Suite struct InvariantTests {
    @Test func `a violated invariant stops a test`() async {
        await #expect(processExitsWith: .success) { Invariant.check(true) }
        await #expect(processExitsWith: .failure) { Invariant.check(false) }
    }
}
