import AdminAPI
import ArgumentParser

/// `dstnode fsck`: compares the catalogue with the storage nodes, online.
struct FsckCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fsck",
        abstract: "Check that every object has its copies, and repair what is missing.",
        discussion: """
            Runs while the cluster serves requests, and is safe to interrupt. Copies on a node \
            that does not respond are reported as unknown. Exits with code 0 without findings, 2 \
            with findings (also if they were repaired), and 1 if the check could not run.
            """)

    @Flag(help: "Also read and decrypt every copy, through the gateway.")
    var deep = false
    @Flag(help: "Only list the objects that are known to be damaged.")
    var damaged = false
    @OptionGroup var options: ReportOptions

    func validate() throws {
        if deep, damaged { throw ValidationError("--deep and --damaged exclude each other") }
    }

    func run() async throws {
        var run = FsckRun(client: try options.client())
        defer { Terminal.endProgress() }
        if damaged { return try show(try await run.damagedObjects()) }
        let result = try await run.check(isDeep: deep)
        Terminal.endProgress()
        if options.json {
            try Terminal.printJSON(result)
        } else {
            Terminal.print(CensusText.lines(of: result).joined(separator: "\n"))
        }
        if !result.isClean { throw ExitCode(2) }
    }

    private func show(_ objects: [DamagedObject]) throws {
        if options.json {
            try Terminal.printJSON(["damagedObjects": objects])
        } else {
            for object in objects { Terminal.print(CensusText.line(of: object)) }
            if objects.isEmpty { Terminal.print("no object is known to be damaged") }
        }
        if !objects.isEmpty { throw ExitCode(2) }
    }
}
