import ArgumentParser
import NodeAssembly
import NodeConfiguration
import Telemetry

/// The root command of the `dstnode` binary: runs a node in any role, or one of the cluster's
/// tools.
struct Dstnode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dstnode",
        abstract: "A distributed, S3-compatible object store.",
        version: BuildInfo.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Setup",
                subcommands: [
                    StartCommand.self, ServerCommand.self, DevCommand.self, ConfigCommand.self,
                    DiscoverCommand.self, SecretCommand.self, VersionCommand.self,
                ]),
            CommandGroup(
                name: "Monitoring",
                subcommands: [StatusCommand.self, HealthCommand.self, TraceCommand.self]),
            CommandGroup(
                name: "Access",
                subcommands: [
                    KeyCommand.self, IAMCommand.self, UserCommand.self, PolicyCommand.self,
                ]),
            CommandGroup(
                name: "Bucket",
                subcommands: [
                    BucketCommand.self, ApplyCommand.self, MigrateCommand.self, TargetCommand.self,
                    NotificationCommand.self, BucketReplicationCommand.self,
                ]),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    NodeCommand.self, DiskCommand.self, DrainCommand.self, TokenCommand.self,
                    SettingsCommand.self, ErasureCommand.self, EncryptionCommand.self,
                    UpgradeCommand.self,
                ]),
            CommandGroup(
                name: "Integrity",
                subcommands: [FsckCommand.self, ScrubCommand.self, RepairCommand.self]),
            CommandGroup(
                name: "Backup and recovery",
                subcommands: [
                    UndoCommand.self, BackupCommand.self, RestoreCommand.self, RecoverCommand.self,
                    SalvageCommand.self, HoldCommand.self,
                ]),
            CommandGroup(
                name: "Testing",
                subcommands: [ProveCommand.self, BenchCommand.self]),
        ])
}

/// Runs the subcommand that the process's arguments name.
package func runCommandLine() async {
    if MCCommand.isInvoked { return await MCCommand.runCommandLine() }
    let server = MinIOArguments.words(in: ProcessArguments.current)
    let arguments = server.map { ["server"] + $0 } ?? ProcessArguments.current
    do {
        await Dstnode.main(try CommandWords.resolve(arguments, in: Dstnode.self))
    } catch {
        Terminal.printError(error.description)
        Dstnode.exit(withError: ExitCode.validationFailure)
    }
}
