import AdminAPI
import ArgumentParser
import Core

/// `dstnode bucket`: buckets, with their usage and quotas.
struct BucketCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bucket", abstract: "Create, list and delete buckets, and set quotas.",
        subcommands: [Create.self, List.self, Delete.self, Quota.self])

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the buckets of all accounts with owner, objects, bytes and quota.")

        @Option(help: "Only this account's buckets.") var account: String?
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let client = try options.client()
            var buckets: [BucketReport] = []
            var next: String? = ""
            while let after = next {
                let page = try await client.call(
                    adminAPI.buckets.list.with("after", after).with("owner", account))
                buckets += page.buckets
                next = page.next.flatMap { $0 > after ? $0 : nil }
            }
            if options.json { return try Terminal.printJSON(BucketList(buckets: buckets)) }
            Terminal.print(BucketText.text(of: buckets))
        }
    }

    struct Quota: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "quota",
            abstract: "Show or change the quota of a bucket.",
            discussion: """
                A write that would exceed the quota fails with QuotaExceeded. Nothing is deleted \
                if the bucket already holds more. A limit that is not given stays as it is.
                """)

        @Argument(help: "The bucket's name.")
        var bucket: String
        @Option(help: "The most that all versions and open uploads may hold (10GiB), or none.")
        var size: String?
        @Option(help: "The most objects, counting noncurrent versions, or none.")
        var objects: String?
        @OptionGroup var options: ReportOptions

        func validate() throws { _ = try changed(BucketQuota()) }

        func run() async throws {
            let client = try options.client()
            var report = try await client.call(adminAPI.buckets.show[bucket])
            if size != nil || objects != nil {
                report = try await client.call(
                    adminAPI.buckets.setQuota[bucket].sending(try changed(report.quota)))
            }
            if options.json { return try Terminal.printJSON(report) }
            Terminal.print(BucketText.text(of: [report]))
        }

        private func changed(_ quota: BucketQuota) throws -> BucketQuota {
            var quota = quota
            if let size {
                quota.bytes = try Self.limit(
                    size, ByteSize.parse(size), "--size must be a size such as 10GiB")
            }
            if let objects {
                quota.objects = try Self.limit(
                    objects, Int(objects), "--objects must be a whole number from 0")
            }
            return quota
        }

        static func limit(_ text: String, _ value: Int?, _ rule: String) throws -> UInt64? {
            if text == "none" { return nil }
            guard let limit = value.flatMap({ UInt64(exactly: $0) }) else {
                throw ValidationError("\(rule), or none; '\(text.printable)' is not")
            }
            return limit
        }
    }
}

/// Formats buckets and their usage for the terminal.
enum BucketText {
    static func text(of buckets: [BucketReport]) -> String {
        var table = TextTable([
            "BUCKET", "OWNER", "OBJECTS", "BYTES", "OPEN UPLOADS", "QUOTA", "VERSIONING",
        ])
        for bucket in buckets {
            let mark = bucket.isCounting ? "+" : ""
            table.append([
                bucket.name, bucket.owner, "\(bucket.objects)" + mark, size(bucket.bytes) + mark,
                (bucket.uploads == 0 ? "0" : "\(bucket.uploads) (\(size(bucket.uploadBytes)))")
                    + mark,
                quota(of: bucket), versioning(of: bucket),
            ])
        }
        guard buckets.contains(where: \.isCounting) else { return table.text }
        return table.text + "\n\n+ at least: objects from before the upgrade are still being "
            + "counted, and the quota can be exceeded until then"
    }

    private static func versioning(of bucket: BucketReport) -> String {
        guard let state = bucket.versioning else { return "off" }
        return (bucket.hasObjectLock ? "object lock" : state)
            + ": \(bucket.noncurrentVersions) noncurrent (\(size(bucket.noncurrentBytes))), "
            + "\(bucket.deleteMarkers) delete markers"
    }

    private static func quota(of bucket: BucketReport) -> String {
        let quota = bucket.quota
        let limits = [quota.bytes.map(size), quota.objects.map { "\($0) objects" }].compactMap {
            $0
        }
        guard !limits.isEmpty else { return "none" }
        let isExceeded =
            bucket.bytes + bucket.noncurrentBytes + bucket.uploadBytes > quota.bytes ?? .max
            || bucket.objects + bucket.noncurrentVersions > quota.objects ?? .max
        return limits.joined(separator: ", ") + (isExceeded ? " (exceeded)" : "")
    }

    static func size(_ bytes: UInt64) -> String { ByteSize.format(Int(clamping: bytes)) }
}
