import Simulation
import Testing

@Suite struct CrashMessageTests {
    @Test func `a crash reports only the simulation run that was in progress`() async {
        let result = await #expect(
            processExitsWith: .failure, observing: [\.standardErrorContent]
        ) {
            CrashMessage.write("seed 6") {}
            CrashMessage.write("seed 7") { precondition(CommandLine.arguments.isEmpty) }
        }
        let text = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(text.contains("seed 7\n") && !text.contains("seed 6\n"))
    }
}
