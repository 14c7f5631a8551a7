import AdminAPI
import ArgumentParser
import Core
import Foundation
import S3Base

/// `dstnode encryption`: the cluster's encryption keys, through the admin API of a gateway.
struct EncryptionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "encryption",
        abstract:
            "Follow a rotation of ENCRYPTION_KEY or the transit key, and export the key ring.",
        subcommands: [Status.self, Export.self, Adopt.self])

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show which values decrypt the key ring, and which can be removed.",
            discussion: "Exits with code 2 if the gateway refuses requests because of its key.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try EncryptionCommand.show(
                try await options.client().call(adminAPI.encryption.show), json: options.json)
        }
    }

    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "export",
            abstract: "Write the wrapped key ring to a file.",
            discussion: """
                With this file and the current ENCRYPTION_KEY, `dstnode restore --key-ring` reads \
                every earlier backup. It also works while the coordinators are down.
                """)

        @Option(
            name: [.long, .customLong("output")],
            help: ArgumentHelp("The file to create or replace.", valueName: "file"))
        var to: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let file = try await EncryptionCommand.export(options)
            do {
                try DurableFile.replace(URL(fileURLWithPath: to).path, with: Array(file))
            } catch {
                throw CommandFailure("cannot write the key ring: \(error)".printable)
            }
        }
    }

    static func export(_ options: ClientOptions) async throws -> Data {
        try await options.client().call(adminAPI.encryption.exportRing).file
    }

    struct Adopt: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "adopt",
            abstract: "Make the gateway's first key the cluster's.",
            discussion: """
                For a cluster whose key is lost, or whose first gateway had a mistyped key. \
                Gateways without this key stop serving. If this gateway cannot decrypt the key \
                ring, existing objects stay unreadable until a gateway is given the lost value.
                """)

        @Flag(help: "Confirm that gateways without this key stop serving.")
        var force = false
        @OptionGroup var options: ReportOptions

        func validate() throws {
            guard force else {
                throw ValidationError(
                    "gateways without this key would stop serving; pass --force to confirm")
            }
        }

        func run() async throws {
            try EncryptionCommand.show(
                try await options.client().call(adminAPI.encryption.adopt), json: options.json)
        }
    }

    private static func show(_ status: EncryptionStatus, json: Bool) throws {
        if json {
            try Terminal.printJSON(status)
        } else {
            for line in lines(of: status) { Terminal.print(line.printable) }
        }
        if status.problem != nil { throw ExitCode(2) }
    }

    private static func lines(of status: EncryptionStatus) -> [String] {
        let cluster = status.clusterKeys.map { id in
            let transit = status.transitKeys?.first { $0.id == id }
            return id + (transit.map { " (transit key \($0.name), version \($0.version))" } ?? "")
        }.joined(separator: ", ")
        let own = status.gatewayKeys.joined(separator: ", ")
        var lines = [
            "cluster keys: \(cluster.isEmpty ? "none recorded yet" : cluster)",
            "gateway keys: \(own.isEmpty ? "none yet" : own)",
        ]
        if let vault = status.vault {
            lines.append("vault: " + (vault.problem ?? "\(vault.url) is usable"))
        }
        if let problem = status.problem { return lines + ["problem: \(problem)"] }
        guard let ring = status.ring else {
            return lines + ["key ring: not created yet; keep every value"]
        }
        lines.append(
            "key ring: \(ring.keys) key\(ring.keys == 1 ? "" : "s"), "
                + "active \(ring.activeKey ?? "none yet")"
                + (ring.isFull ? "; it is full, so rotations keep this key" : ""))
        return lines + rotation(of: ring)
    }

    private static func rotation(of ring: EncryptionStatus.Ring) -> [String] {
        let time = ring.rotatedMilliseconds.map {
            ISODate.formatPrecise(WallTime(milliseconds: $0))
        }
        var lines = [
            ring.isRotationComplete
                ? "rotation: " + (time.map { "complete since \($0)" } ?? "none so far")
                : "rotation: in progress, until all gateways list the same value first"
        ]
        if !ring.removableKeys.isEmpty {
            lines.append("can be removed: \(ring.removableKeys.joined(separator: ", "))")
        }
        if !ring.missingKeys.isEmpty {
            lines.append(
                "missing, for earlier objects: \(ring.missingKeys.joined(separator: ", "))")
        }
        return lines
    }
}
