import ArgumentParser

struct SalvageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "salvage")
}
