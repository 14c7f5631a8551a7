import AdminAPI
import ArgumentParser
import Core

/// `dstnode hold`: pauses and resumes background deletion, through the admin API of a gateway.
struct HoldCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hold", abstract: "Pause and resume background deletion.",
        discussion: """
            On hold, the cluster serves requests, but garbage collection, the sweep, lifecycle \
            rules and the expiry of stale uploads are paused. A restore, a recovery and a detected \
            rollback of the catalogue set the hold by themselves.
            """,
        subcommands: [Status.self, SetHold.self, Release.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show whether the cluster is on hold, and why.",
            discussion: "Exits with code 0 even on hold; `dstnode status` checks health.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.hold.show, text: HoldText.text)
        }
    }

    struct SetHold: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Put the cluster on hold.",
            discussion: "A hold that is already set keeps its cause and reason.")

        @Option(help: "Shown by `dstnode status`; at most 255 bytes.")
        var reason: String?
        @Flag(
            help: """
                Serve an older catalogue that the cluster refuses. The coordinators that may have \
                the newer one are removed permanently, and its changes are lost.
                """)
        var acceptRollback = false
        @OptionGroup var options: ReportOptions

        func validate() throws {
            if acceptRollback, reason != nil {
                throw ValidationError("--reason cannot be combined with --accept-rollback")
            }
        }

        func run() async throws {
            try await options.show(
                acceptRollback
                    ? adminAPI.hold.acceptRollback
                    : adminAPI.hold.set.sending(NewHold(reason: reason)), text: HoldText.text)
        }
    }

    struct Release: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "release",
            abstract: "Release the hold and the sweep brake: deletion resumes.",
            discussion: """
                The sweep then permanently deletes chunks that the catalogue does not reference. \
                After a restore, recovery or rollback, run `dstnode salvage` first.
                """)

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.hold.release, text: HoldText.text)
        }
    }
}

/// Formats the hold, a cluster-wide pause of background deletion, for the terminal.
enum HoldText {
    static func text(of status: HoldStatus) -> String {
        if status.isStale == true {
            return "no leader answers (see `dstnode status`); last known: "
                + (status.hold?.explanation.first?.text.printable ?? "no hold is set")
        }
        let lines =
            [status.unresolvedRollback].compactMap { $0 }
            + (status.hold?.explanation.map(\.text) ?? [])
        return lines.isEmpty ? "no hold is set" : lines.map(\.printable).joined(separator: "\n")
    }

    static func text(of release: ReleasedHold) -> String {
        guard let hold = release.released else {
            return """
                no hold was set; the sweep brake is lifted
                the sweep now deletes all unreferenced chunks, once they are older than SWEEP_AGE
                """
        }
        let lost = hold.cause == "operator" ? "" : ", including lost writes that were not salvaged"
        return """
            the hold is released; the cluster now deletes:
              chunks of deleted and overwritten objects, after UNDO_WINDOW and GARBAGE_GRACE
              unreferenced chunks older than SWEEP_AGE\(lost)
              multipart uploads idle for longer than STALE_UPLOADS_EXPIRY
              versions and uploads that lifecycle rules expire
            """
    }
}
