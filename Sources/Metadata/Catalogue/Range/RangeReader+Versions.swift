import Core
import Foundation
import Messages
import SQLite

/// Reads of single objects, and listings of versions.
extension RangeReader {
    /// The common GET or HEAD, in one statement and so without a transaction.
    ///
    /// - Returns: `nil` if the query needs the general path, or there is no current object.
    func currentObject(_ query: ProtoGetObject) throws(SQLiteError) -> [UInt8]? {
        guard !query.hasVersion, !query.withTags, try connection.hasVersions() else { return nil }
        let sql: StaticString =
            query.withBody
            ? """
            SELECT (SELECT settings FROM bucket_usage WHERE bucket = ?1), heads.head, heads.body,
                bodies.body, heads.bucket, heads.key
            FROM heads LEFT JOIN bodies ON bodies.row = heads.body_row
            WHERE heads.bucket = ?1 AND heads.key = ?2 AND heads.version = 0
            """
            : """
            SELECT (SELECT settings FROM bucket_usage WHERE bucket = ?1), head, NULL, NULL,
                bucket, key
            FROM heads WHERE bucket = ?1 AND key = ?2 AND version = 0
            """
        let row = try connection.statement(sql)
        row.bind(1, RangeSchema.column(query.bucket)).bind(2, query.key)
        defer { row.reset() }
        guard try row.step() else { return nil }
        try row.checkAddress(query.bucket, query.key, from: 4)
        var response = row.withBytes(1) { head in
            row.withBytes(row.isNull(2) ? 3 : 2) { body in
                let size =
                    ProtoWriter.size(field: 1, count: head.count)
                    + ProtoWriter.size(field: 5, count: query.key.count)
                    + (query.withBody ? ProtoWriter.size(field: 2, count: body.count) : 0)
                var found = ProtoWriter(capacity: size + 16)
                found.varint(3 << 3 | 2)
                found.varint(UInt64(size))
                found.message(1, head)
                if query.withBody { found.message(2, body) }
                row.withBytes(5) { found.message(5, $0) }
                return found
            }
        }
        if !row.isNull(0) {
            let settings = try decode(ProtoBucketSettings.self, row.bytes(0))
            if settings.mayHaveStaleStatus { return nil }
            Self.append(settings, to: &response)
        }
        return response.bytes
    }

    func object(_ query: ProtoGetObject) throws(SQLiteError) -> [UInt8] {
        let settings = try settings(of: query.bucket)
        let table = VersionTable(connection: connection, hasVersions: try connection.hasVersions())
        let version =
            settings.versioning == .never && query.version.isEmpty
            ? try table.head(query.bucket, query.key)
            : try table.find(
                query.bucket, query.key, version: query.hasVersion ? query.version : nil)
        var response = ProtoWriter()
        if let version, !version.isMarker {
            var found = ProtoWriter()
            found.message(
                1,
                settings.mayHaveStaleStatus ? try headWithCurrentStatus(of: version) : version.head)
            if query.withBody { found.message(2, try table.serializedBody(of: version)) }
            if query.withTags { found.message(3, encode(try table.tags(of: version))) }
            found.number(4, UInt64(clamping: version.noncurrentMs))
            found.blob(5, Array(version.key))
            response.message(3, found.bytes)
        } else {
            if version == nil, try isFenced(query.bucket) { return Self.failure(.noSuchBucket) }
            let failure = ProtoCatalogueFailure.missing(
                hasVersionID: query.hasVersion, isMarker: version != nil)
            response.number(1, UInt64(failure.rawValue))
            if let version { response.message(17, encode(version.marker)) }
        }
        Self.append(settings, to: &response)
        return response.bytes
    }

    static func append(_ settings: ProtoBucketSettings, to response: inout ProtoWriter) {
        response.number(15, UInt64(clamping: settings.versioning.rawValue))
        response.number(16, settings.isLockEnabled ? 1 : 0)
        response.number(18, settings.migration)
    }

    func settings(_ query: ProtoGetBucketSettings) throws(SQLiteError) -> [UInt8] {
        if try isFenced(query.bucket) { return Self.failure(.noSuchBucket) }
        let settings = try settings(of: query.bucket)
        return Self.bytes { $0.settings = settings }
    }

    func settings(of bucket: UInt64) throws(SQLiteError) -> ProtoBucketSettings {
        guard try connection.hasVersions() else { return ProtoBucketSettings() }
        return try UsageTable(connection: connection, isCounting: false).usage(of: bucket).settings
    }

    // MARK: Listing

    func versions(_ query: ProtoListVersions) throws(SQLiteError) -> [UInt8] {
        guard try connection.hasVersions() else {
            return Self.failure(.invalidCommand, "listing versions needs feature version 3")
        }
        var scan = KeyScan(
            prefix: Array(query.prefix), delimiter: Array(query.delimiter),
            limit: min(Int(query.limit), CatalogueLimits.entriesPerResponseMax))
        let afterKey = Array(query.afterKey)
        let isWithinKey =
            query.hasAfterVersion && afterKey.starts(with: scan.prefix)
            && scan.commonPrefixEnd(of: afterKey) == nil
        let resume = isWithinKey ? try resumption(query) : (position: 0, skipsHead: false)
        var list = ProtoVersionList()
        try scan.run(from: isWithinKey ? afterKey : scan.start(after: afterKey)) {
            (key: [UInt8]) throws(SQLiteError) -> SQLiteStatement in
            // Both halves come in the order of their primary keys, so SQLite merges them.
            try connection.statement(
                """
                SELECT key, version, 0, size, etag, modified, checksum, kind, head FROM heads
                WHERE bucket = ?1 AND key >= ?2
                UNION ALL
                SELECT key, position, noncurrent, size, etag, modified, checksum, kind, head
                FROM versions WHERE bucket = ?1 AND (key, position) > (?3, ?4)
                ORDER BY 1, 2
                """
            ).bind(1, RangeSchema.column(query.bucket))
                .bind(2, key == afterKey && resume.skipsHead ? key + [0] : key).bind(3, key)
                .bind(4, key == afterKey ? resume.position : 0)
        } entry: { row throws(SQLiteError) in
            let version = try Self.listed(row)
            list.versions.append(version)
            (list.nextKey, list.nextVersion) = (version.key, version.version)
        } commonPrefix: { prefix in
            list.commonPrefixes.append(Data(prefix))
            list.nextKey = Data(prefix)
            list.clearNextVersion()
        }
        if scan.entryCount == 0, try isFenced(query.bucket) { return Self.failure(.noSuchBucket) }
        list.isTruncated = scan.isTruncated
        if !scan.isTruncated {
            list.nextKey = Data()
            list.clearNextVersion()
        } else if list.hasNextVersion, list.nextVersion.isEmpty {
            list.nextVersion = try markerOfNullVersion(query.bucket, list.nextKey)
        } else if list.hasNextVersion, let last = list.versions.last, last.hasOrigin {
            list.nextVersion = Data(VersionID.marker(ofNullAt: last.origin.sequence).bytes)
        }
        return Self.bytes { $0.versions = list }
    }

    /// A null version may be deleted, or replaced by a newer one, before the next page is read, so
    /// the marker carries its position. Plain `null` is enough for a key without other versions.
    private func markerOfNullVersion(_ bucket: UInt64, _ key: Data) throws(SQLiteError) -> Data {
        let table = VersionTable(connection: connection)
        guard let null = try table.find(bucket, key, version: Data()),
            !null.isCurrent || null.sequence > 0, try settings(of: bucket).versioning != .never
        else { return Data() }
        return Data(VersionID.marker(ofNullAt: null.sequence).bytes)
    }

    /// Where a listing continues within a key. An older version may have become the head since.
    private func resumption(
        _ query: ProtoListVersions
    ) throws(SQLiteError) -> (position: Int64, skipsHead: Bool) {
        let table = VersionTable(connection: connection)
        let id = query.afterVersion
        let found = try table.find(query.bucket, query.afterKey, version: id)
        // The place of a deleted foreign id is unknown, so its key is listed again.
        if found == nil, VersionID(bytes: id)?.isForeign == true { return (0, false) }
        let position = found?.sortPosition ?? StoredVersion.position(of: id)
        let head = try table.head(query.bucket, query.afterKey)
        return (position, head.map { $0.sortPosition <= position } ?? true)
    }

    static func listed(_ row: SQLiteStatement) throws(SQLiteError) -> ProtoListedVersion {
        let head = try decodeFields(ProtoHeadOwner.self, row.bytes(8))
        var version = ProtoListedVersion()
        (version.key, version.version) = (row.data(0), head.version)
        version.isLatest = row.integer(2) == 0
        version.isMarker = row.integer(7) == RangeBodyKind.marker.rawValue
        (version.size, version.etag) = (try row.unsigned(3), row.text(4))
        version.modifiedMs = row.integer(5)
        version.checksumAlgorithm = .init(rawValue: Int(row.integer(6) >> 1)) ?? .none
        version.checksumIsComposite = row.integer(6) & 1 == 1
        version.owner = head.access.owner
        version.storageClass = try row.storageClass(inHead: 8)
        if head.hasOrigin { version.origin = head.origin }
        return version
    }
}

extension SQLiteConnection {
    /// Whether the tables of feature version 3 exist. They are never dropped, so `true` is cached.
    func hasVersions() throws(SQLiteError) -> Bool {
        if knownFeatureVersion < FeatureVersion.recovery {
            knownFeatureVersion = try Registers.read(.featureVersion, on: self)
        }
        return knownFeatureVersion >= FeatureVersion.recovery
    }
}
