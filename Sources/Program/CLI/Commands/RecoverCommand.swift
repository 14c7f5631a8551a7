import ArgumentParser
import Backup
import Coordinator
import Core
import Foundation

/// `dstnode recover`: makes a surviving coordinator the only voter.
struct RecoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Make a stopped coordinator the only voter, and repair its catalogue.",
        discussion: """
            Run it on one surviving coordinator, with the settings of `dstnode start`, while all \
            coordinators are stopped. It first prints what the coordinator holds: among \
            several survivors, choose the highest incarnation, and then the one that holds most. \
            A higher term does not mean newer data. Without --yes and without a terminal it \
            changes nothing. It needs free space for a copy of the catalogue, and can be run \
            again after an interruption.

            A damaged range is rebuilt from its readable pages, the Raft log, the newest backup \
            and the owner records of this machine's chunks. The command names what is lost, \
            and keeps the damaged files.
            """)

    @OptionGroup var options: RebuildOptions

    @Flag(help: "Go on from the catalogue files alone, if the Raft log is damaged or lost.")
    var discardLog = false
    @Option(
        help: ArgumentHelp(
            "The backups to repair a damaged range with. Default: BACKUP_TARGET.",
            valueName: "location"))
    var from: String?
    @Flag(help: "Accept losses that may be avoidable, or that affect access or other stores.")
    var acceptLoss = false
    @Option(
        help: ArgumentHelp(
            "With DATA_PATHS, the replica to recover. Default: the one that has all changes of "
                + "the others.", valueName: "path"))
    var replica: String?
    @OptionGroup var keyOptions: BackupKeyOptions

    @OptionGroup(title: "Node settings") var flags: SettingFlags

    func run() async throws {
        try await OfflineRebuild.run(.recover, flags: flags, options: options, replica: replica) {
            rebuild in
            let survivor = try rebuild.core.survivor(discardsLog: discardLog)
            try rebuild.checkCluster(survivor.cluster, name: nil)
            let nodeName = rebuild.configuration.nodeName
            rebuild.explain(
                summary(of: survivor, named: nodeName, in: rebuild.configuration.dataPath))
            try rebuild.confirm()
            try await rebuild.commit(reason: "survivor \(nodeName)") {
                try await SurvivorStaging(
                    rebuild: rebuild, survivor: survivor,
                    location: from.map { try BackupLocation($0) },
                    keyOptions: keyOptions, acceptsLoss: acceptLoss
                ).run()
            }
        }
    }

    private func summary(
        of survivor: CatalogueRebuild.Survivor, named nodeName: String, in path: String
    )
        -> String
    {
        var table = TextTable(["RANGE", "TERM", "INDEX", "MEMBER"])
        for position in survivor.positions {
            table.append([
                "\(position.range)", "\(position.term)", "\(position.index)",
                position.isVoter ? "voter" : "learner",
            ])
        }
        let log =
            discardLog
            ? "Its Raft log is discarded, with the writes that the catalogue files lack."
            : table.text
        return """
            Coordinator \(nodeName.printable) of cluster \(survivor.cluster), incarnation \
            \(survivor.incarnation):
            \(log)
            It holds \(ReplicaContents(at: path).summary).

            This makes it the only voter, and removes all other coordinators permanently. If a \
            majority of them can still be started, start them instead.
            What may be lost: every change since this coordinator last had contact with a leader.
              - Objects and buckets written since are missing.
              - Objects deleted or overwritten since are listed again, and may be unreadable.
              - Access keys and join tokens revoked since are valid again; newer ones are unknown.
            Writes that were in flight, and were never acknowledged, may take effect.
            \(OfflineRebuild.upgradeNotice)
            """
    }
}
