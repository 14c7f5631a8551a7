/// Limits of requests that read through to a migration's source. Times in milliseconds.
enum ReadThroughLimits {
    /// One call to the source, if the request can do without it, and if it cannot.
    static let optionalCall: UInt64 = 2_000
    static let requiredCall: UInt64 = 20_000
    /// Consecutive failures that open a circuit.
    static let failuresToOpen = 3
    /// The pause between optional calls through an open circuit: at least this long, and so many
    /// times as long as the last one took.
    static let probePauseMin: UInt64 = 1_000
    static let probePauseFactor: UInt64 = 5
    /// Buckets with a failing source that are remembered.
    static let circuitsMax = 10_000
    /// Objects whose part sizes are remembered.
    static let partListsMax = 16

    /// A page of a listing ends early after so many windows, or this long.
    static let pageWindowsMax = 64
    static let page: UInt64 = 10_000
    /// Windows that are searched for a key under one common prefix: 30,000 keys and more.
    static let prefixWindowsMax = 33
    /// Entries in the first window of a search, and how many times more each further one has.
    static let windowEntriesMin = 8
    static let windowGrowth = 8
    /// Pages that one key's versions may fill, on either side: 100,000 versions and more.
    static let historyPagesMax = 102

    /// Entries of one DeleteObjects that are looked up at once.
    static let deleteLookupsMax = 16
    /// So many of the longest targets fit a log entry.
    static let deletesPerCommand = 400
}
