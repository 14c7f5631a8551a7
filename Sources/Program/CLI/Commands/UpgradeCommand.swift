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

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.upgrade.show, text: UpgradeText.text)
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

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.upgrade.finalize, text: UpgradeText.text)
        }
    }
}

/// Formats an upgrade report for the terminal.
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
