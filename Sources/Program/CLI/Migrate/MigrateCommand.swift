import ArgumentParser

/// `dstnode migrate`: copies buckets from another S3 store, through the admin API of a gateway.
struct MigrateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate", abstract: "Move in from MinIO or another S3 store.",
        discussion: """
            From `start` to `finish`, the cluster copies the source's changes in repeated passes, \
            and reads from the source what is not yet copied. Clients can switch at any time in \
            between. Nothing is written to the source.
            """,
        subcommands: [
            Start.self, Status.self, Failures.self, Pause.self, Resume.self,
            Verify.self, Finish.self, Cancel.self, Reclaim.self, MigrateImportIAMCommand.self,
        ])

}
