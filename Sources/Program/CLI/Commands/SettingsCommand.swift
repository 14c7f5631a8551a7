import AdminAPI
import ArgumentParser
import Core

/// `dstnode settings`: the cluster-wide settings, through the admin API of a gateway.
struct SettingsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "settings", abstract: "Show and change the settings of a running cluster.",
        discussion: "For the settings of one node, see `dstnode config`.",
        subcommands: [Show.self, Change.self])

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "Show the settings that apply to the whole cluster.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.settings.show, text: SettingsText.text)
        }
    }

    struct Change: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Change a cluster-wide setting without a restart.",
            discussion: """
                REPAIR_DELAY and UNDO_WINDOW stay until they are set again, or until all \
                coordinators are restarted with a value that differs from their previous one. A \
                shorter UNDO_WINDOW drops what is older at once. While BLOCK_PUBLIC_ACCESS is \
                true, no ACL or policy makes anything public. DEFAULT_OBJECT_OWNERSHIP is for \
                new buckets: BucketOwnerEnforced (ACLs disabled), BucketOwnerPreferred, \
                ObjectWriter or none.

                REPLICATION_FACTOR can be raised or lowered. Exits with code 0 once every chunk \
                has its copies. Exits with code 2 if that takes longer than --wait: copying \
                continues, and the same command waits again.
                """)

        @Argument(
            help: """
                REPLICATION_FACTOR, REPAIR_DELAY, UNDO_WINDOW, BLOCK_PUBLIC_ACCESS or \
                DEFAULT_OBJECT_OWNERSHIP.
                """)
        var name: String
        @Argument(
            help: """
                In that order: 1 to 8; a duration from 10s to 7d, such as 30m; a duration up to \
                365d, or off; true or false; an ownership.
                """)
        var value: String
        @Option(
            name: DurationOption.waitNames,
            help: "How long to wait for the copies of REPLICATION_FACTOR; 0s only starts.")
        var wait: DurationOption = "1h"
        @Flag(help: "Lower REPLICATION_FACTOR although that deletes copies.")
        var force: Bool = false
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let timeout = try wait.value(of: "--wait")
            let client = try options.client()
            let change = SettingChange(name: name, value: value, force: force ? true : nil)
            var settings = try await client.call(adminAPI.settings.set.sending(change))
            let isFactor = change.canonicalName == "REPLICATION_FACTOR"
            if isFactor {
                settings = try await ReplicationWait(client: client, isJSON: options.json)
                    .run(from: settings, atMost: timeout)
            }
            if options.json {
                try Terminal.printJSON(settings)
            } else {
                Terminal.print(SettingsText.text(of: settings))
            }
            guard isFactor, settings.replicationChange != nil else { return }
            Terminal.printError(
                "not finished yet: copying continues; run this command again to wait")
            throw ExitCode(2)
        }
    }
}

/// Formats the cluster-wide settings for the terminal.
enum SettingsText {
    static func text(of settings: ClusterSettings) -> String {
        let fixed = "fixed at formation"
        let delay = settings.repairDelayMilliseconds
        var table = TextTable(["SETTING", "VALUE", "CHANGE"])
        table.append(["CLUSTER_NAME", settings.clusterName, fixed])
        table.append([
            "REPLICATION_FACTOR", "\(settings.replicationFactor)",
            "dstnode settings set REPLICATION_FACTOR VALUE",
        ])
        table.append(["METADATA_RANGES", "\(settings.metadataRanges)", fixed])
        table.append(["REPAIR_DELAY", format(delay), "dstnode settings set REPAIR_DELAY VALUE"])
        table.append([
            "UNDO_WINDOW", UndoWindow.format(settings.undoWindowMilliseconds),
            "dstnode settings set UNDO_WINDOW VALUE",
        ])
        table.append([
            "BLOCK_PUBLIC_ACCESS", "\(settings.blockPublicAccess)",
            "dstnode settings set BLOCK_PUBLIC_ACCESS VALUE",
        ])
        let ownership = "DEFAULT_OBJECT_OWNERSHIP"
        table.append([
            ownership, settings.defaultObjectOwnership, "dstnode settings set \(ownership) VALUE",
        ])
        let others = settings.coordinators.filter { $0.repairDelayMilliseconds != delay }
            .map { "\($0.label.printable) (\(format($0.repairDelayMilliseconds)))" }
        var notes = (settings.replicationChange?.lines ?? []) + settings.redundancyNotes
        if !others.isEmpty {
            notes.append(
                "coordinators started with another REPAIR_DELAY, which is not in force: "
                    + others.joined(separator: ", "))
        }
        return ([table.text] + (notes.isEmpty ? [] : [""] + notes.map(\.printable))).joined(
            separator: "\n")
    }

    private static func format(_ milliseconds: Int64) -> String {
        DurationText.format(.milliseconds(milliseconds))
    }
}
