import SQLite

/// A store's counters and other small numbers. Most commands change some, so they are kept in
/// memory, and written to the table `registers` once per batch.
struct Registers {
    /// The slot of each number in the table. A slot is never reused.
    enum Name: Int, CaseIterable {
        case applied = 1
        // The ledger of commands.
        case commandCount = 2
        case ledgerRows = 3
        case blockTime = 4
        case forgottenBefore = 5
        // The active feature version, and the count of entries that a simulated next release keeps.
        case featureVersion = 6
        case simulatedCount = 7
        // A range of the object index.
        /// 0: ``ChangeLogTables`` do not exist.
        case changeRevision = 8
        /// The revision at which a consumer was last removed.
        case consumerRemoval = 9
        case lastRow = 10
        case objectCount = 11
        case objectBytes = 12
        case uploadCount = 13
        case garbageCount = 14
        case repairCount = 15
        case lastBody = 16
        case sweepFence = 17
        /// The first row of the garbage queue that a pin holds; 0 without pins.
        case firstPinnedRow = 18
        /// All bytes that were ever queued as garbage while there was a pin.
        case pinnedBytes = 19
        /// Rows of `damaged`, and those of them without a good copy.
        case damagedCount = 20
        case unreadableCount = 21
        /// Repairs that findings have queued: those that are left, and all.
        case foundRepairCount = 22
        case foundRepairTotal = 23
        /// 1 while objects or uploads from before feature version 3 are missing in `bucket_usage`.
        case isCountingUsage = 24
        /// The buckets below this id are counted.
        case nextUsageBucket = 25
        case droppedQueueCount = 26
        // The system range.
        /// Of the last change to the migration; 0: ``MigrationTables`` do not exist.
        case migrationRevision = 27
        /// The same for targets and ``TargetTable``.
        case targetsRevision = 28
        case revision = 30
        case epoch = 31
        case nodeCount = 32
        case bucketCount = 33
        case accessKeyCount = 34
        case deletionCount = 35
        case deletionsFrom = 36
        case rangesRevision = 37
        case timeline = 38
        /// The revision of the newest request for a census.
        case censusRequest = 39
        /// The same, without those of operators.
        case censusAlarm = 40
        case userCount = 41
        /// With those of deleted users.
        case userNameCount = 42
        case documentBytes = 43
        /// Of the last change to an IAM entity; 0: ``IAMTable`` does not exist.
        case iamRevision = 44
        case iamBytes = 45
        case iamDeletionCount = 46
        case iamPrunedRevision = 47
        /// In a range of the object index: the highest ``HybridClock`` time of its events.
        case eventClock = 49
        // Conversion, in a range of the object index.
        /// 1 once the tables of ``ConversionTables`` exist.
        case hasConversionTables = 50
        case conversionProfile = 51
        case conversionRevision = 52
        case conversionTaskCount = 53
        case lastConversionRow = 54
        case convertedChunks = 55
        case convertedBytes = 56
        case examinedBytes = 57
        // Conversion, in the system range.
        case isConversionPaused = 58
        case conversionRate = 59
        case conversionResumed = 60
        /// The two halves of the lease holder's id; both 0 without one.
        case conversionLeaseOwnerHigh = 61
        case conversionLeaseOwnerLow = 62
        case conversionRenewals = 63
        // Undo, in a range of the object index; see ``HistoryState`` and ``HistoryClock``.
        case hasHistory = 64
        case undoWindow = 65
        /// The revision of the system range at which ``undoWindow`` was read.
        case undoRevision = 66
        case undoEnabledAt = 67
        case historyClock = 68
        case historyOffset = 69
        case historyFormerOffset = 70
        case historySteppedAt = 71
    }

    private static let count = 128
    private var values: [Int64]
    private var changed: UInt128 = 0

    init(from connection: SQLiteConnection) throws(SQLiteError) {
        values = Array(repeating: 0, count: Self.count)
        let rows = try connection.prepare("SELECT slot, value FROM registers")
        while try rows.step() {
            let slot = Int(rows.integer(0))
            if values.indices.contains(slot) { values[slot] = rows.integer(1) }
        }
    }

    subscript(name: Name) -> Int64 {
        get { values[name.rawValue] }
        set {
            values[name.rawValue] = newValue
            changed |= 1 << UInt128(name.rawValue)
        }
    }

    mutating func next(_ name: Name) -> Int64 {
        self[name] += 1
        return self[name]
    }

    mutating func write(to connection: SQLiteConnection) throws(SQLiteError) {
        while changed != 0 {
            let slot = changed.trailingZeroBitCount
            changed &= changed - 1
            try connection.statement(
                "INSERT OR REPLACE INTO registers (slot, value) VALUES (?1, ?2)"
            ).bind(1, slot).bind(2, values[slot]).run()
        }
    }

    /// One number as a reader's transaction sees it.
    static func read(
        _ name: Name, on connection: SQLiteConnection
    ) throws(SQLiteError) -> Int64 {
        let row = try connection.statement("SELECT value FROM registers WHERE slot = ?1")
        row.bind(1, name.rawValue)
        defer { row.reset() }
        return try row.step() ? row.integer(0) : 0
    }
}
