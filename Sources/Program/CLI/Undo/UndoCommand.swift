import AdminAPI
import ArgumentParser
import Core

/// `dstnode undo`: the history of removed versions, through the admin API of a gateway.
struct UndoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo", abstract: "Bring back what was deleted or overwritten.",
        discussion: """
            Removed objects are kept for UNDO_WINDOW, or less if disks run short. After an \
            accident, first run `dstnode hold set`, which keeps all of them. A TIME is an age \
            such as 10m, or RFC 3339 such as 2030-01-31T12:00:00.5Z.
            """,
        subcommands: [List.self, Restore.self, Rewind.self, Purge.self, Window.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show what was removed, when and how.",
            discussion: "Without a bucket, lists the buckets with a history, deleted ones included."
        )

        @Argument(help: ArgumentHelp("What to list.", valueName: "bucket[/prefix]"))
        var path: UndoPath?

        @Option(help: ArgumentHelp("Only what was removed since then.", valueName: "time"))
        var since: String?

        @Option(help: "Which of the buckets that have had the name; by default the newest.")
        var id: String?

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let client: SignedClient = try options.client()
            guard let path else { return try await listBuckets(client) }
            let route = adminAPI.undo.list[path.bucket].with("prefix", path.prefix)
                .with("since", since).with("id", id)
            var page: RemovedObjectList = try await client.call(route)
            let earlier: [UndoBucket]? = page.earlierBuckets
            var objects: [RemovedObject] = page.objects
            var count: Int = 0
            while true {
                // Text is printed page by page, so that a long list needs no memory.
                if !options.json, !objects.isEmpty {
                    Terminal.print(UndoText.table(of: objects, withHeader: count == 0))
                    count += exchange(&objects, with: []).count
                }
                guard let next = page.next, !Terminal.isOutputClosed else { break }
                page = try await client.call(route.with("after", next))
                objects += page.objects
            }
            (page.objects, page.earlierBuckets) = (objects, earlier)
            try options.show(result: page) {
                (count == 0 ? "nothing found\n" : "\n") + UndoText.summary(of: $0.bucket)
                    + (earlier ?? []).map {
                        "\nwith --id \($0.id), an earlier \(UndoText.summary(of: $0))"
                    }.joined()
            }
        }

        private func listBuckets(_ client: SignedClient) async throws {
            var all = UndoBucketList(buckets: [])
            repeat {
                let route = adminAPI.undo.buckets.with("after", all.next).with("since", since)
                let page: UndoBucketList = try await client.call(route)
                all = UndoBucketList(buckets: all.buckets + page.buckets, next: page.next)
            } while all.next != nil
            all.buckets.sort {
                ($0.name, $0.deletedMilliseconds ?? .max) < (
                    $1.name, $1.deletedMilliseconds ?? .max
                )
            }
            try options.show(result: all) { UndoText.table(of: $0.buckets) }
        }
    }

    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore", abstract: "Bring back keys that are missing now.",
            discussion: """
                Touches no key that has an object. A deleted bucket returns, private. Exits with \
                code 1 if a key could not be restored, and with code 2 if the history does not \
                reach back to the time. After an interruption, run it again.
                """)

        @Option(help: ArgumentHelp("The keys that were removed since then.", valueName: "time"))
        var since: String

        @OptionGroup var scope: UndoScope
        @OptionGroup var change: UndoChangeOptions

        func run() async throws {
            try await change.run(adminAPI.undo.restore, scope, time: since, verb: "restore")
        }
    }

    struct Rewind: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rewind",
            abstract: "Make the current objects what they were at an instant.",
            discussion: """
                Deletes the objects that did not exist then. What it replaces or deletes enters \
                the history, so a rewind can be rewound. A deleted bucket returns, private. Exits \
                with code 1 if a key could not be changed. After an interruption, run it again: \
                it continues at the same instant.
                """)

        @Option(help: ArgumentHelp("The instant.", valueName: "time"))
        var at: String

        @OptionGroup var scope: UndoScope
        @OptionGroup var change: UndoChangeOptions

        func run() async throws {
            try await change.run(adminAPI.undo.rewind, scope, time: at, verb: "rewind")
        }
    }

    struct Purge: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "purge", abstract: "Destroy removed objects before their window ends.",
            discussion: """
                Touches no object that the bucket still has. The bucket can no longer be rewound \
                to a time before the last purged removal.
                """)

        @OptionGroup var scope: UndoScope

        func run() async throws {
            var request = PurgeRequest()
            (request.prefix, request.id) = (scope.path.prefix, scope.id)
            try await UndoSession(scope, verb: "purge") { isDryRun, cursor in
                (request.dryRun, request.cursor) = (isDryRun, cursor)
                return try adminAPI.undo.purge[scope.path.bucket].sending(request)
            }.run()
        }
    }

    struct Window: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "window", abstract: "Set how long one bucket keeps removed objects.",
            discussion: """
                A shorter window drops what is older at once. For all other buckets, use \
                `dstnode settings set UNDO_WINDOW`.
                """)

        @Argument(help: "The bucket's name.")
        var bucket: String

        @Argument(help: "A duration from 1s to 365d, off, or default for UNDO_WINDOW.")
        var window: String

        @Flag(help: "Shorten the window although the bucket has removed objects.")
        var yes: Bool = false

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let change = UndoWindowChange(window: window, confirmed: yes)
            try await options.show(
                adminAPI.undo.setWindow[bucket].sending(change), text: UndoText.summary)
        }
    }
}

/// `BUCKET[/PREFIX]`, also with the `s3://` of the AWS CLI.
struct UndoPath: ExpressibleByArgument {
    let bucket: String
    let prefix: String?

    init?(argument: String) {
        // A combining character after the slash must not hide it.
        let bytes = argument.utf8.dropFirst(argument.utf8.starts(with: "s3://".utf8) ? 5 : 0)
        let name = bytes.prefix { $0 != UInt8(ascii: "/") }
        guard !name.isEmpty else { return nil }
        let rest = bytes.dropFirst(name.count + 1)
        bucket = String(decoding: name, as: UTF8.self)
        prefix = rest.isEmpty ? nil : String(decoding: rest, as: UTF8.self)
    }
}

/// The arguments of every subcommand that changes data.
struct UndoScope: ParsableArguments {
    @Argument(
        help: ArgumentHelp("A bucket, or its keys with a prefix.", valueName: "bucket[/prefix]"))
    var path: UndoPath

    @Option(help: "Which of the buckets that have had the name, as `dstnode undo list` shows.")
    var id: String?

    @Flag(help: "Print the plan, and change nothing.")
    var dryRun: Bool = false

    @Flag(help: "Do not ask for confirmation.")
    var yes: Bool = false

    @OptionGroup var options: ReportOptions
}

/// The arguments that restores and rewinds share.
struct UndoChangeOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Copy into this bucket instead, which is created if need be. Needs an administrator.",
            valueName: "bucket"))
    var to: String?

    @Flag(help: "Accept a history that does not reach back to the time.")
    var acceptIncomplete: Bool = false

    func run(
        _ route: AdminRoute<UndoRequest, UndoPage>, _ scope: UndoScope, time: String, verb: String
    ) async throws {
        var request = UndoRequest(time: time)
        (request.prefix, request.id, request.to) = (scope.path.prefix, scope.id, to)
        request.acceptIncomplete = acceptIncomplete
        let total: UndoPage = try await UndoSession(scope, verb: verb, to: to) { isDryRun, cursor in
            (request.dryRun, request.cursor) = (isDryRun, cursor)
            return try route[scope.path.bucket].sending(request)
        }.run()
        guard total.isIncomplete, !acceptIncomplete else { return }
        Terminal.printError(
            "any keys that were deleted before the history begins stay missing; with "
                + "--accept-incomplete, this is no error")
        throw ExitCode(2)
    }
}
