import AdminAPI
import AdminServer
import ArgumentParser
import Core

/// `dstnode replication verify`: compares buckets with their replication destinations.
struct ReplicationVerify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Compare buckets with their destinations.",
        discussion: """
            Compares the versions and delete markers that the rules select, with their tags and \
            locks, and each key's current version. It changes nothing. Stop the writers and run \
            `dstnode replication wait` first. Exits with code 0 if both sides agree, with code 2 \
            if they differ, and with code 1 if they cannot be compared.
            """)
    /// Differences of one destination that are printed as text.
    private static let shownMax = 100

    @Flag(help: "Also read and compare the bytes of every version.")
    var deep = false
    @Flag(help: "Accept versions that only the destination has, as a backup does.")
    var allowExtra = false
    @OptionGroup var queues: QueueSelection

    func run() async throws {
        var client = RetryingClient(client: try queues.options.client())
        let status = try await client.call(queues.selected(adminAPI.replication.status))
        let open = status.queues.filter { !$0.isBucketDeleted }
        guard !open.isEmpty else {
            throw CommandFailure("there is nothing to compare; check the bucket's configuration")
        }
        var results: [ReplicaVerifyReport.Destination] = []
        for queue in open { results.append(try await compare(queue, by: &client)) }
        let report = ReplicaVerifyReport(results)
        if queues.options.json {
            try Terminal.printJSON(report)
        } else {
            Terminal.print(results.map(text).joined(separator: "\n\n") + advice(report, status))
        }
        if !report.agree { throw ExitCode(2) }
    }

    private func compare(_ queue: QueueStatus, by client: inout RetryingClient) async throws
        -> ReplicaVerifyReport.Destination
    {
        var result = ReplicaVerifyReport.Destination(
            bucket: queue.bucket, target: queue.target, destination: queue.destination ?? "")
        var request = ReplicaVerifyRequest(
            target: result.target, destination: result.destination, deep: deep)
        let route = adminAPI.replicas.verify[queue.bucket]
        var line = ProgressLine()
        var reads = [ReplicaVerifyPage.Read]()
        defer { Terminal.endProgress() }
        repeat {
            request.read = reads.popLast()
            let page = try await client.call(route.sending(request))
            result.add(page)
            reads += page.reads
            if request.read == nil { request.cursor = page.next }
            if allowExtra, request.cursor?.isAtDestination == true { request.cursor = nil }
            line.show(summary(result))
        } while request.cursor != nil || !reads.isEmpty
        return result
    }

    private func summary(_ result: ReplicaVerifyReport.Destination) -> String {
        var parts = ["\(result.compared) compared"]
        if deep { parts.append("\(BucketText.size(UInt64(clamping: result.bytesCompared))) read") }
        if result.notSelected > 0 { parts.append("\(result.notSelected) not selected by a rule") }
        let counts = result.counts.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
        parts.append(
            counts.isEmpty ? "no differences" : "differences: \(counts.joined(separator: ", "))")
        return "\(result.bucket) and \(result.target):\(result.destination): ".printable
            + parts.joined(separator: ", ")
    }

    private func text(_ result: ReplicaVerifyReport.Destination) -> String {
        guard !result.differences.isEmpty else { return summary(result) }
        var table = TextTable(["KEY", "VERSION", "DIFFERENCE", "DETAIL"])
        for one in result.differences.prefix(Self.shownMax) {
            let version = one.versionId + (one.isDeleteMarker ? " (marker)" : "")
            table.append([one.key, version, one.kind.rawValue, one.detail].map(\.printable))
        }
        let more = result.differenceCount - Self.shownMax
        return "\(summary(result))\n\(table.text)"
            + (more > 0 ? "\n\(more) more are not shown" : "")
    }

    private func advice(_ report: ReplicaVerifyReport, _ status: DeliveryStatus) -> String {
        guard !report.agree else { return "" }
        guard status.total.isDrained else {
            return
                "\n\nChanges were still queued: run `dstnode replication wait`, and compare again."
        }
        return
            "\n\n`dstnode replication failures` lists what was refused, and `dstnode replication "
            + "resync` sends what is missing. It also overwrites tags and locks, which may be newer "
            + "there after a restore. An extra version may be the only copy: look at it before you "
            + "delete it."
    }
}
