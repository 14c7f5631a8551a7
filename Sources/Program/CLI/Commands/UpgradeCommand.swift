import AdminAPI
import ArgumentParser
import Core

/// `dstnode upgrade`: the feature version, through the admin API of a gateway.
struct UpgradeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "Show and finalize a rolling upgrade.",
        discussion: """
            A new feature version becomes active UPGRADE_FINALIZE_AFTER after the last node was \
            upgraded. Until then, new features are refused and the previous release can be put back.
            """,
        subcommands: [Status.self, Finalize.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the active feature version and the binary that each node runs.")

        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let report = try await options.client().jsonOfNewRoute(
                "GET", AdminPaths.upgrade, as: UpgradeReport.self)
            if json { return try Terminal.sayJSON(report) }
            Terminal.say(UpgradeText.text(of: report))
        }
    }

    struct Finalize: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "finalize",
            abstract: "Activate the new feature version now. This cannot be undone.",
            discussion: """
                Refused while a node runs the previous release. Does nothing if no upgrade is \
                pending.
                """)

        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let report = try await options.client().jsonOfNewRoute(
                "POST", AdminPaths.finalizeUpgrade, as: UpgradeReport.self)
            if json { return try Terminal.sayJSON(report) }
            Terminal.say(UpgradeText.text(of: report))
        }
    }
}

/// An upgrade as people read it.
enum UpgradeText {
    static func text(of report: UpgradeReport) -> String {
        var table = TextTable(["VERSION", "FEATURE VERSION", "NODES"])
        for binary in report.binaries {
            table.append([
                binary.version, "\(binary.featureVersion)", binary.nodes.joined(separator: ","),
            ])
        }
        let verdict =
            report.isPending
            ? "\(pending(report))\nthe previous release can still be put back"
            : "no upgrade is pending; a release with an older feature version cannot be put back"
        return """
            active feature version: \(report.activeFeatureVersion)
            target feature version: \(report.targetFeatureVersion)

            \(table.text)

            \(verdict)
            """
    }

    /// One line.
    static func pending(_ report: UpgradeReport) -> String {
        "upgrade to feature version \(report.targetFeatureVersion) is pending: "
            + report.nextStep.printable
    }
}
