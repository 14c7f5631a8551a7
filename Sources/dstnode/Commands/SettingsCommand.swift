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
            abstract: "Show the settings that apply to the whole cluster.")

        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let settings = try await options.client().jsonOfNewRoute(
                "GET", AdminPaths.settings, as: ClusterSettings.self)
            if json { return try Terminal.sayJSON(settings) }
            Terminal.say(SettingsText.text(of: settings))
        }
    }

    struct Change: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Change a cluster-wide setting without a restart.",
            discussion: """
                REPAIR_DELAY stays until it is set again, or until all coordinators are restarted \
                with a value that differs from their previous one. While BLOCK_PUBLIC_ACCESS is \
                true, no ACL or policy makes anything public. DEFAULT_OBJECT_OWNERSHIP is for \
                new buckets: BucketOwnerEnforced (ACLs disabled), BucketOwnerPreferred, \
                ObjectWriter or none.
                """)

        @Argument(help: "REPAIR_DELAY, BLOCK_PUBLIC_ACCESS or DEFAULT_OBJECT_OWNERSHIP.")
        var name: String
        @Argument(help: "A duration from 10s to 7d, such as 30m; true or false; or an ownership.")
        var value: String
        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let settings = try await options.client().jsonOfNewRoute(
                "POST", AdminPaths.settings, body: SettingChange(name: name, value: value),
                as: ClusterSettings.self)
            if json { return try Terminal.sayJSON(settings) }
            Terminal.say(SettingsText.text(of: settings))
        }
    }
}

/// The cluster-wide settings as people read them.
enum SettingsText {
    static func text(of settings: ClusterSettings) -> String {
        let fixed = "fixed at formation"
        let delay = settings.repairDelayMilliseconds
        var table = TextTable(["SETTING", "VALUE", "CHANGE"])
        table.append(["CLUSTER_NAME", settings.clusterName, fixed])
        table.append(["REPLICATION_FACTOR", "\(settings.replicationFactor)", fixed])
        table.append(["METADATA_RANGES", "\(settings.metadataRanges)", fixed])
        table.append(["REPAIR_DELAY", format(delay), "dstnode settings set REPAIR_DELAY VALUE"])
        table.append([
            "BLOCK_PUBLIC_ACCESS", "\(settings.blockPublicAccess)",
            "dstnode settings set BLOCK_PUBLIC_ACCESS VALUE",
        ])
        if let ownership = settings.defaultObjectOwnership {
            let name = "DEFAULT_OBJECT_OWNERSHIP"
            table.append([name, ownership, "dstnode settings set \(name) VALUE"])
        }
        let others = settings.coordinators.filter { $0.repairDelayMilliseconds != delay }
            .map { "\($0.label.printable) (\(format($0.repairDelayMilliseconds)))" }
        guard !others.isEmpty else { return table.text }
        return table.text + "\n\ncoordinators started with another REPAIR_DELAY, which is not in "
            + "force: \(others.joined(separator: ", "))"
    }

    private static func format(_ milliseconds: Int64) -> String {
        DurationText.format(.milliseconds(milliseconds))
    }
}
