import AdminAPI
import ArgumentParser
import Core

/// `dstnode erasure`: the erasure policy and conversion, through the admin API of a gateway.
struct ErasureCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erasure",
        abstract: "Choose erasure coding, and follow the conversion of data.",
        subcommands: [Status.self, Change.self, Pause.self, Resume.self, Rate.self],
        defaultSubcommand: Status.self)

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the profiles, what they survive, and the progress of conversion.",
            discussion: """
                With --wait, exits with code 0 once every object has its bucket's layout, and with \
                code 1 after --timeout or if only unreadable objects are left.
                """)
        /// Requests may fail for this long, as during an election or a restart of the gateway.
        private static let outageMax = Duration.seconds(60)

        @Flag(help: "Wait until conversion is complete.")
        var wait = false
        @Option(help: "How long --wait waits.")
        var timeout: DurationOption = "24h"
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let end = try ContinuousClock.now + timeout.value(of: "--timeout")
            let client = try options.client()
            func fetch() async throws -> ErasurePolicyReport {
                try await client.call(adminAPI.erasure.show)
            }
            var report = try await fetch()
            var respondedAt = ContinuousClock.now
            var printed = ""
            var timeLeft = TimeLeft()
            while wait, !report.conversion.isComplete, report.conversion.state != .idle,
                ContinuousClock.now < end
            {
                let line = report.conversion.summary
                let left: String = timeLeft.text(for: report.conversion.remainingBytes)
                if line != printed {
                    Terminal.printError(
                        line.printable + (report.conversion.state == .running ? left : ""))
                }
                printed = line
                try await Task.sleep(for: .seconds(1))
                do {
                    (report, respondedAt) = (try await fetch(), .now)
                } catch {
                    if ContinuousClock.now >= min(end, respondedAt + Self.outageMax) { throw error }
                }
            }
            try options.show(result: report, text: ErasurePolicyText.text)
            guard wait, !report.conversion.isComplete else { return }
            throw CommandFailure(
                report.conversion.state == .idle
                    ? "some objects cannot be read: run `dstnode fsck --deep`, restore or delete "
                        + "them, then run `dstnode erasure resume`"
                    : "conversion is not complete after \(timeout); run this command again to wait")
        }
    }

    struct Change: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Set the profile of the cluster or of a bucket.",
            discussion: """
                New objects use the profile at once, and stored ones are converted in the \
                background. K+M needs K+M disks and survives the loss of M. auto chooses the \
                widest profile that fits now.
                """)

        @Argument(help: "\(ErasureSetting.choices); with --bucket also inherit.")
        var profile: String
        @Option(help: "Override the cluster's profile for this bucket.")
        var bucket: String?
        @Flag(help: "Accept a profile that does not survive the loss of one machine or zone.")
        var force = false
        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(
                adminAPI.erasure.set.with("force", if: force).sending(
                    ErasurePolicyChange(profile: profile, bucket: bucket)),
                text: ErasurePolicyText.text)
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pause",
            abstract: "Pause conversion. New objects still use their bucket's profile.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.erasure.pause, text: ErasurePolicyText.text)
        }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume",
            abstract: "Resume conversion, and retry skipped objects now.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.erasure.resume, text: ErasurePolicyText.text)
        }
    }

    struct Rate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rate",
            abstract: "Limit the object bytes that the cluster converts per second.")

        @Argument(help: "A size, such as 200MiB, or unlimited. A new cluster has 64MiB.")
        var rate: String
        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(
                adminAPI.erasure.setRate.sending(ConversionRate(rate: rate)),
                text: ErasurePolicyText.text)
        }
    }
}

/// Formats the erasure policy for the terminal.
enum ErasurePolicyText {
    static func text(of report: ErasurePolicyReport) -> String {
        let conversion = report.conversion
        var lines = ["cluster: \(report.profile)"]
        lines += report.buckets.map { "bucket \($0.name): \($0.profile)" }
        lines += [""] + report.notes + ["", conversion.summary]
        if let gateway = conversion.gateway { lines.append("gateway: \(gateway)") }
        lines += [
            "rate limit: "
                + (conversion.bytesPerSecond.map { ByteSize.format($0) + "/s" } ?? "none"),
            "converted so far: \(conversion.convertedChunks) chunks, "
                + ByteSize.format(Int(clamping: conversion.convertedBytes)),
        ]
        lines += conversion.skipped.map { "skipped \($0.bucket)/\($0.key): \($0.reason)" }
        return lines.map(\.printable).joined(separator: "\n")
    }
}
