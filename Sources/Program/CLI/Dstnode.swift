import ArgumentParser
import NodeAssembly
import NodeConfiguration
import Telemetry

/// The one program: a node in any role, and the tools around a cluster.
struct Dstnode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dstnode",
        abstract: "A distributed, S3-compatible object store.",
        version: BuildInfo.version,
        subcommands: [
            StartCommand.self, ServerCommand.self,
            ConfigCommand.self, StatusCommand.self, UserCommand.self,
            KeyCommand.self, IAMCommand.self,
            BucketCommand.self, ApplyCommand.self, MigrateCommand.self,
            TargetCommand.self, NotificationCommand.self, BucketReplicationCommand.self,
            PolicyCommand.self,
            TokenCommand.self, NodeCommand.self, DiskCommand.self, DrainCommand.self,
            UpgradeCommand.self,
            BackupCommand.self, RestoreCommand.self, RecoverCommand.self, HoldCommand.self,
            SalvageCommand.self, FsckCommand.self, ScrubCommand.self, RepairCommand.self,
            ErasureCommand.self, SettingsCommand.self, EncryptionCommand.self, DiscoverCommand.self,
            SecretCommand.self, HealthCommand.self, BenchCommand.self, ProveCommand.self,
            SimulateCommand.self, DevCommand.self, VersionCommand.self,
        ])
}

/// Runs the subcommand that the process's arguments name.
package func runCommandLine() async {
    let server = MinIOArguments.words(in: ProcessArguments.current)
    await Dstnode.main(server.map { ["server"] + $0 } ?? ProcessArguments.missedByRuntime)
}
