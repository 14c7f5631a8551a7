import ArgumentParser
import CAllocator
import CSQLite
import NodeConfiguration

/// The one program: a node in any role, and the tools around a cluster.
@main
struct Dstnode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dstnode",
        abstract: "A distributed, S3-compatible object store.",
        version: NodeBase.version,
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

    static func main() async {
        dst_allocator_configure()
        FirstProcess.prepare()
        let code = dst_sqlite_count_no_memory()
        precondition(code == 0, "nothing has used SQLite yet")
        let server = MinIOArguments.words(in: ProcessArguments.current)
        await main(server.map { ["server"] + $0 } ?? ProcessArguments.missedByRuntime)
    }
}
