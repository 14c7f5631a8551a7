import AdminAPI
import ArgumentParser

/// A command whose subcommands act on the queues of one kind.
protocol QueueCommand: AsyncParsableCommand, SendableMetatype {
    static var kind: DeliveryKind { get }
}

extension QueueCommand {
    static var shared: [any ParsableCommand.Type] {
        [
            Queues<Self>.Status.self, Queues<Self>.Failures.self, Queues<Self>.Retry.self,
            Queues<Self>.Clear.self, Queues<Self>.Wait.self,
        ]
    }
}

struct NotificationCommand: QueueCommand {
    static let kind = DeliveryKind.notification
    static let configuration = CommandConfiguration(
        commandName: kind.rawValue, abstract: "Follow the delivery of bucket notifications.",
        subcommands: shared)
}

struct BucketReplicationCommand: QueueCommand {
    static let kind = DeliveryKind.replication
    static let configuration = CommandConfiguration(
        commandName: kind.rawValue, abstract: "Follow the replication of buckets to other stores.",
        discussion: "For the number of copies within this cluster, see `dstnode settings`.",
        subcommands: shared + [Resync.self, ReplicationVerify.self])

    struct Resync: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resync",
            abstract:
                "Replicate all versions that the rules select, as after a loss at the target.",
            discussion: "Give a bucket, --target, or both.")

        @OptionGroup var queues: QueueSelection

        func validate() throws {
            guard queues.bucket == nil, queues.target == nil else { return }
            throw ValidationError("give a bucket, --target, or both")
        }

        func run() async throws {
            try await queues.show(adminAPI.replicas.resync) { (_: DeliveryStatus) in
                "resync started; `dstnode replication wait` waits for its end"
            }
        }
    }
}

struct QueueSelection: ParsableArguments {
    @Argument(help: "Only this bucket.")
    var bucket: String?
    @Option(help: "Only this target.")
    var target: String?
    @OptionGroup var options: ReportOptions

    func validate() throws {
        if bucket == "" { throw ValidationError("the bucket's name is empty") }
    }

    func selected<Response>(_ route: AdminRoute<NoBody, Response>) -> AdminRoute<NoBody, Response> {
        route[bucket].with("target", target)
    }

    func show<Response: Codable>(
        _ route: AdminRoute<NoBody, Response>, text: (Response) -> String
    ) async throws {
        try await options.show(selected(route), text: text)
    }
}

/// The subcommands that `dstnode notification` and `dstnode replication` share.
enum Queues<Parent: QueueCommand> {
    struct Status: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "status",
                abstract: "Show the backlog, lag and failures of each bucket.",
                discussion: "Exits with code 0 in any state.")
        }

        @OptionGroup var queues: QueueSelection

        func run() async throws {
            try await queues.show(Parent.kind.routes.status) {
                TargetText.status($0, of: Parent.kind)
            }
        }
    }

    struct Failures: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "failures",
                abstract: "List the changes that a target has refused, with the reasons.")
        }

        @OptionGroup var queues: QueueSelection

        func run() async throws {
            try await queues.show(Parent.kind.routes.failures, text: TargetText.failures)
        }
    }

    struct Retry: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "retry", abstract: "Queue the refused changes again.")
        }

        @OptionGroup var queues: QueueSelection

        func run() async throws {
            try await queues.show(Parent.kind.routes.retry) { (before: DeliveryStatus) in
                "\(before.total.failed) queued again"
            }
        }
    }

    struct Clear: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "clear",
                abstract: "Discard the refused changes, and reset the count of dropped ones.",
                discussion: "The backlog stays.")
        }

        @Flag(help: "Do not ask for confirmation.")
        var yes = false
        @OptionGroup var queues: QueueSelection

        func run() async throws {
            if !yes { try Terminal.confirm("discard the refused changes") }
            try await queues.show(Parent.kind.routes.clear) { (before: DeliveryStatus) in
                "\(before.total.failed) discarded"
                    + (before.total.gap > 0 ? "; a gap of \(before.total.gap) reset" : "")
            }
        }
    }

    struct Wait: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "wait", abstract: "Wait until nothing is left to deliver.",
                discussion: """
                    Stop the writers first. Exits with code 0 if all has arrived, with code 2 \
                    if some were refused or dropped, and with code 1 if nothing is configured, a \
                    target with a backlog is paused or missing, or --timeout passes. For \
                    replication, it also asks each destination whether it is still the same, and \
                    exits with code 1 if a disabled rule holds changes back.
                    """)
        }

        @Option(help: "How long to wait. Delivery continues after that.")
        var timeout: DurationOption = "30d"
        @OptionGroup var queues: QueueSelection

        func run() async throws {
            try await QueueWait(kind: Parent.kind, queues: queues, timeout: timeout).run()
        }
    }
}
