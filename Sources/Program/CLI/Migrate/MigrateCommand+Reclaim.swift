import AdminAPI
import ArgumentParser
import Core

extension MigrateCommand {
    struct Reclaim: AsyncParsableCommand {
        private static let consequence = """
            Reads each copy back, and deletes MinIO's files of the objects that are verified, or \
            that clients have deleted or replaced here. MinIO then no longer starts on this \
            volume. Once the take-over has finished and no object is left, it also deletes \
            .minio.sys, with MinIO's configuration and open multipart uploads.
            """
        private static let poll = Duration.milliseconds(200)
        private static let stepPause = Duration.seconds(1)
        /// The job retries at least every 10 s.
        private static let stallMax = Duration.seconds(30)
        /// Steps after the take-over's end, for objects that clients changed during their
        /// verification.
        private static let extraStepsMax = 5

        static let configuration = CommandConfiguration(
            commandName: "reclaim",
            abstract:
                "Delete MinIO's files from a volume that was taken over. This cannot be undone.",
            discussion: """
                \(consequence)

                Send it to the node that has the volume. A step that has begun continues if the \
                command is interrupted. Exits with code 0 if all that is copied was deleted, 2 if \
                files must stay or --wait cannot go on, and 1 on an error.
                """)

        @Flag(help: "Verify and report, but delete nothing.")
        var dryRun = false
        @Flag(help: "Repeat in steps while the copy proceeds, until MinIO's files are gone.")
        var wait = false
        @Flag(help: "Begin although something cannot be copied. MinIO can then not serve it.")
        var acceptFailures = false
        @Flag(help: "For a volume in file-system mode: no other program needs its files.")
        var deletePlainFiles = false
        @Flag(help: "Do not ask for confirmation.")
        var yes = false
        @OptionGroup var options: ReportOptions

        func validate() throws {
            if dryRun, wait { throw ValidationError("--dry-run and --wait exclude each other.") }
        }

        func run() async throws {
            var client = RetryingClient(client: try options.client())
            if !yes, !dryRun {
                Terminal.printError(Self.consequence)
                try Terminal.confirm("delete MinIO's files")
            }
            defer { Terminal.endProgress() }
            var status = ReclaimStatus()
            var blocker = String?.none
            var movedAt = ContinuousClock.now
            var extraSteps = 0
            while true {
                // Read first, so that one more step follows the last copy.
                let migration = try await client.call(adminAPI.migration.show)
                let before = status.reclaimed
                status = try await step(&client, adding: before)
                guard wait, !status.isComplete, status.error == nil else { break }
                if !migration.state.isActive, status.pending.versions > 0, status.keptCount == 0,
                    extraSteps < Self.extraStepsMax
                {
                    extraSteps += 1
                    continue
                }
                if status.reclaimed != before || migration.waitingReason == nil { movedAt = .now }
                blocker = Self.blocker(migration, isStalled: .now > movedAt + Self.stallMax)
                if blocker != nil { break }
                try await Task.sleep(for: Self.stepPause)
            }
            Terminal.endProgress()
            if options.json {
                try Terminal.printJSON(status)
            } else {
                Terminal.print(text(of: status))
            }
            if let error = status.error { throw CommandFailure("the reclaim stopped: \(error)") }
            if let blocker { Terminal.printError("Some of MinIO's files remain: \(blocker).") }
            if status.keptCount > 0 || blocker != nil { throw ExitCode(2) }
        }

        private static func blocker(_ migration: MigrationStatus, isStalled: Bool) -> String? {
            guard migration.isTakeover, migration.state.isActive else {
                return
                    "the take-over has ended; see \"Replace MinIO\" in the manual"
            }
            if migration.isPaused { return "the copy is paused; run `dstnode migrate resume`" }
            if migration.state == .running, migration.pass == nil, migration.failures > 0 {
                return "see `dstnode migrate failures`"
            }
            guard isStalled else { return nil }
            return migration.waitsForSpace
                ? "the next object does not fit on the disk; enlarge it" : migration.waitingReason
        }

        private func step(
            _ client: inout RetryingClient, adding earlier: MigrationStatus.Size
        ) async throws -> ReclaimStatus {
            var request = ReclaimRequest(isDryRun: dryRun, acceptFailures: acceptFailures)
            if deletePlainFiles { request.deletePlainFiles = true }
            var status = try await client.call(adminAPI.migration.reclaim.sending(request))
            var progress = ProgressLine()
            let id = status.id
            while true {
                status.reclaimed.versions += earlier.versions
                status.reclaimed.bytes &+= earlier.bytes
                guard status.isRunning else { return status }
                progress.show("verified \(MigrationText.text(of: status.reclaimed))")
                try await Task.sleep(for: Self.poll)
                status = try await client.call(adminAPI.migration.showReclaim)
                guard status.id == id else {
                    throw CommandFailure("the reclaim was interrupted: run it again")
                }
            }
        }

        private func text(of status: ReclaimStatus) -> String {
            var lines = status.kept.map {
                "kept \($0.bucket)/\($0.key ?? ""): \($0.reason)".printable
            }
            if status.keptCount > lines.count { lines.append("kept \(status.keptCount) in all") }
            let size = MigrationText.text(of: status.reclaimed)
            if status.error == nil || status.reclaimed.versions > 0 {
                lines.append("\(dryRun ? "Would delete" : "Deleted") MinIO's files of \(size).")
            }
            if status.pending.versions > 0 {
                let pending = MigrationText.text(of: status.pending)
                lines.append("Not copied yet, or just changed by clients: \(pending).")
            }
            if status.isComplete {
                lines.append("None of MinIO's files are left.")
            } else if !dryRun, !wait, status.keptCount == 0, status.error == nil {
                lines.append("Repeat it as the take-over proceeds, or use --wait.")
            }
            return lines.joined(separator: "\n")
        }
    }
}
