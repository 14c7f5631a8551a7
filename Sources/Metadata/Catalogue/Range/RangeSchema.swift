import Core

/// Tables of a range. Keys are BLOBs: SQLite compares them as bytes.
///
/// `heads` is what HEAD and LIST read: what a listing shows comes first in the row, then the head,
/// then a short description of the body; inline and long bodies have rows of their own in
/// `bodies`.
enum RangeSchema {
    /// Every chunk that a row of `heads`, `versions`, `parts`, `removed` or `garbage` references,
    /// under ``ReferencedChunks/key(_:)``.
    static let referencedChunksTable = "CREATE TABLE named (chunk BLOB PRIMARY KEY) WITHOUT ROWID"

    static let tables = [
        // The current objects. version: always 0; the id is in the head.
        // checksum: algorithm << 1 | composite. kind: RangeBodyKind.
        """
        CREATE TABLE heads (
            bucket INTEGER NOT NULL, key BLOB NOT NULL, version INTEGER NOT NULL,
            size INTEGER NOT NULL, modified INTEGER NOT NULL, etag TEXT NOT NULL,
            checksum INTEGER NOT NULL, kind INTEGER NOT NULL, body_row INTEGER,
            head BLOB NOT NULL, body BLOB,
            PRIMARY KEY (bucket, key, version)
        ) WITHOUT ROWID
        """,
        "CREATE TABLE bodies (row INTEGER PRIMARY KEY, body BLOB NOT NULL)",
        """
        CREATE TABLE uploads (
            bucket INTEGER NOT NULL, key BLOB NOT NULL, upload BLOB NOT NULL,
            value BLOB NOT NULL,
            PRIMARY KEY (bucket, key, upload)
        ) WITHOUT ROWID
        """,
        // The parts of uploads in progress, of completed objects, and of removed ones until their
        // chunks are deleted. value: Part without body and offset.
        """
        CREATE TABLE parts (
            upload BLOB NOT NULL, number INTEGER NOT NULL,
            size INTEGER NOT NULL, etag TEXT NOT NULL, kind INTEGER NOT NULL,
            value BLOB NOT NULL, body BLOB NOT NULL,
            PRIMARY KEY (upload, number)
        ) WITHOUT ROWID
        """,
        // Where each part of a completed object begins.
        """
        CREATE TABLE layouts (
            upload BLOB NOT NULL, offset INTEGER NOT NULL, number INTEGER NOT NULL,
            PRIMARY KEY (upload, offset)
        ) WITHOUT ROWID
        """,
        // chunks: ChunkIDs, one after the other. upload: all parts of it instead.
        """
        CREATE TABLE garbage (
            row INTEGER PRIMARY KEY, queued INTEGER NOT NULL, chunks BLOB, upload BLOB
        )
        """,
        "CREATE TABLE repairs (row INTEGER PRIMARY KEY, chunk BLOB NOT NULL, node BLOB NOT NULL)",
        referencedChunksTable,
        """
        CREATE TABLE fences (
            bucket INTEGER PRIMARY KEY, fenced INTEGER NOT NULL, is_confirmed INTEGER NOT NULL
        )
        """,
        "CREATE INDEX open_fences ON fences (bucket) WHERE is_confirmed = 0",
    ]

    /// Schema changes by the feature version that introduces them.
    static let additions: [Int: [String]] = [
        FeatureVersion.recovery: [
            // bytes: the register pinnedBytes when the pin was set.
            """
            CREATE TABLE garbage_pins (
                backup TEXT PRIMARY KEY, first_row INTEGER NOT NULL, bytes INTEGER NOT NULL
            ) WITHOUT ROWID
            """,
            // Row 1: the last CensusRecord. Row 2: a CensusCheckpoint, while one is unfinished.
            "CREATE TABLE census (id INTEGER PRIMARY KEY, value BLOB NOT NULL)",
            // upload and slot: of a part of an upload in progress, else empty and 0.
            // value: DamagedObject.
            """
            CREATE TABLE damaged (
                bucket INTEGER NOT NULL, key BLOB NOT NULL, version BLOB NOT NULL,
                upload BLOB NOT NULL, slot INTEGER NOT NULL, value BLOB NOT NULL,
                PRIMARY KEY (bucket, key, version, upload, slot)
            ) WITHOUT ROWID
            """,
            // The rows of `repairs` that were queued since this version; creating an SQL index
            // would read them all. origin: RepairOrigin. address: the BodyAddress of a finding.
            """
            CREATE TABLE repair_index (
                chunk BLOB NOT NULL, node BLOB NOT NULL, row INTEGER NOT NULL,
                origin INTEGER NOT NULL, address BLOB,
                PRIMARY KEY (chunk, node)
            ) WITHOUT ROWID
            """,
            // See BucketUsage. bytes_max, objects_max: the quota, or NULL. after_key, after_upload:
            // the cursor; the first is NULL once all is counted, the second while objects are.
            // settings: BucketSettings; NULL without versioning, a migration and consumers.
            """
            CREATE TABLE bucket_usage (
                bucket INTEGER PRIMARY KEY, objects INTEGER NOT NULL, object_bytes INTEGER NOT NULL,
                uploads INTEGER NOT NULL, upload_bytes INTEGER NOT NULL,
                bytes_max INTEGER, objects_max INTEGER, after_key BLOB, after_upload BLOB,
                noncurrent INTEGER NOT NULL, noncurrent_bytes INTEGER NOT NULL,
                markers INTEGER NOT NULL, last_sequence INTEGER NOT NULL, settings BLOB
            )
            """,
            // Noncurrent versions, and all delete markers. position: see StoredVersion. id: empty
            // for the null version. noncurrent: since when; 0 for a marker that is current. The
            // rest is as in `heads`.
            """
            CREATE TABLE versions (
                bucket INTEGER NOT NULL, key BLOB NOT NULL, position INTEGER NOT NULL,
                id BLOB NOT NULL, noncurrent INTEGER NOT NULL,
                size INTEGER NOT NULL, modified INTEGER NOT NULL, etag TEXT NOT NULL,
                checksum INTEGER NOT NULL, kind INTEGER NOT NULL, body_row INTEGER,
                head BLOB NOT NULL, body BLOB,
                PRIMARY KEY (bucket, key, position)
            ) WITHOUT ROWID
            """,
            "CREATE UNIQUE INDEX null_versions ON versions (bucket, key) WHERE id = x''",
            // Of the versions that have any. value: TagSet.
            """
            CREATE TABLE tags (
                bucket INTEGER NOT NULL, key BLOB NOT NULL, id BLOB NOT NULL, value BLOB NOT NULL,
                PRIMARY KEY (bucket, key, id)
            ) WITHOUT ROWID
            """,
        ],
        FeatureVersion.integrity: ReplicationTables.schema,
    ]

    /// Bucket ids in an order-preserving form: SQLite's integers are signed.
    static func column(_ bucket: UInt64) -> Int64 { Int64(bitPattern: bucket ^ 1 << 63) }

    static func bucket(_ column: Int64) -> UInt64 { UInt64(bitPattern: column) ^ 1 << 63 }
}

/// Where the bytes of an object or part are; as stored.
enum RangeBodyKind: Int64 {
    /// A delete marker, which has no bytes.
    case marker = 0
    case inline = 1
    case chunked = 2
    case multipart = 3
}
