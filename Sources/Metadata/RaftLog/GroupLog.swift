import Core
import Raft

/// The term of an entry and its location in the segment files.
struct EntryLocation: Hashable {
    var term: Term
    var segment: UInt32
    var offset: UInt32
    var bytes: UInt32
}

/// The in-memory index of one Raft group's part of the shared log: its hard state, its compaction
/// point (`mark`), and the file locations of the *live* entries after that.
///
/// ```
///   gone │ live                    │
/// ───────┼─────────────────────────┼───▶ index
///      mark                      last
/// ```
struct GroupLog {
    private(set) var hardState = HardState.empty
    private(set) var mark = SnapshotMark(position: .zero, membership: .none)
    /// The log index of `locations[0]`. It directly follows the mark, except while recovery replays
    /// entries whose predecessors were in a removed segment; a later mark then covers that gap.
    private var first = LogIndex.zero.next
    private var locations = EntryLocations()
    /// Memberships among the live entries, ascending.
    private var memberships: [(index: LogIndex, membership: Membership)] = []

    var lastIndex: LogIndex { (first + locations.count).previous }

    var last: LogPosition {
        guard let location = locations.last else { return mark.position }
        return LogPosition(index: lastIndex, term: location.term)
    }

    /// Whether no entries are missing between the mark and the last entry.
    var isContiguous: Bool { first == mark.position.index.next }

    /// The oldest segment that holds a live entry.
    var firstSegment: UInt32? { locations.first?.segment }

    mutating func set(_ state: HardState) { hardState = state }

    /// Appends the entry, after removing any entries from its index on.
    ///
    /// - Returns: `false`, without any change, if the entry is not contiguous with the others.
    mutating func append(_ entry: RaftEntry, at location: EntryLocation) -> Bool {
        precondition(entry.index > mark.position.index, "an entry in front of the mark")
        guard entry.index >= first, entry.index <= lastIndex.next else { return false }
        cut(from: entry.index)
        locations.append(location)
        if case .membership(let membership) = entry.payload {
            memberships.append((entry.index, membership))
        }
        return true
    }

    /// During recovery, drops all entries so that the log continues at `index`.
    mutating func skip(to index: LogIndex) {
        precondition(index > mark.position.index)
        locations.removeAll()
        memberships = []
        first = index
    }

    private mutating func cut(from index: LogIndex) {
        locations.removeLast(lastIndex.next - index)
        while let last = memberships.last, last.index >= index { memberships.removeLast() }
    }

    /// Drops the entries up to `mark`. A mark older than the current one is ignored.
    mutating func truncate(to mark: SnapshotMark) {
        guard mark.position.index >= self.mark.position.index else { return }
        self.mark = mark
        let index = mark.position.index
        memberships.removeAll { $0.index <= index }
        if index >= lastIndex {
            locations.removeAll()
            first = index.next
        } else if index >= first {
            locations.removeFirst(index.next - first)
            first = index.next
        }
    }

    mutating func reset(to mark: SnapshotMark) {
        self.mark = mark
        locations.removeAll()
        memberships = []
        first = mark.position.index.next
    }

    func location(at index: LogIndex) -> EntryLocation? {
        guard index >= first, index <= lastIndex else { return nil }
        return locations[index - first]
    }

    /// The term at `index`; `nil` unless that is a live entry or the mark.
    func term(at index: LogIndex) -> Term? {
        index == mark.position.index ? mark.position.term : location(at: index)?.term
    }

    /// The membership in effect at `index`.
    func membership(at index: LogIndex) -> Membership {
        memberships.last { $0.index <= index }?.membership ?? mark.membership
    }
}

/// An array that is cheap to shorten at both ends.
private struct EntryLocations {
    private var array: [EntryLocation] = []
    private var removed = 0

    var count: Int { array.count - removed }
    var first: EntryLocation? { count > 0 ? array[removed] : nil }
    var last: EntryLocation? { count > 0 ? array[array.count - 1] : nil }

    subscript(index: Int) -> EntryLocation { array[removed + index] }

    mutating func append(_ location: EntryLocation) { array.append(location) }

    mutating func removeAll() {
        array = []
        removed = 0
    }

    mutating func removeLast(_ number: Int) {
        precondition(number <= count)
        array.removeLast(number)
    }

    /// Amortised O(1) for each removed element: moves the rest only when it is the smaller part.
    mutating func removeFirst(_ number: Int) {
        precondition(number <= count)
        removed += number
        guard removed > count else { return }
        array = Array(array[removed...])
        removed = 0
    }
}
