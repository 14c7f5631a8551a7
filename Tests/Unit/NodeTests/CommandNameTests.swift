import ArgumentParser
import Testing

@testable import CLI

/// ArgumentParser derives a missing name by reflection, which takes about 1 ms at each start.
@Test func `every command states its name`() {
    var commands: [any ParsableCommand.Type] = [Dstnode.self]
    while let command = commands.popLast() {
        #expect(command.configuration.commandName != nil, "\(command)")
        commands += command.configuration.subcommands
    }
}
