import ArgumentParser
import Telemetry

/// `dstnode version`: the version and the commit of this binary.
struct VersionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version", abstract: "Print the version and the commit of this binary.",
        discussion: "`dstnode node list` shows the version that each node runs.")

    @Flag(help: "Print JSON.")
    var json = false

    func run() throws {
        if json {
            try Terminal.printJSON(["version": BuildInfo.version, "commit": BuildInfo.commit])
        } else {
            Terminal.print("dstnode \(BuildInfo.version) (commit \(BuildInfo.commit))")
        }
    }
}
