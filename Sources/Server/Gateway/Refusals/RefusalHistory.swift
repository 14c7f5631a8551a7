import Core

/// A gateway's recent refusals by cause. The status reports a cause as a problem while its refusals
/// continue, and as a note otherwise. Pure.
struct RefusalHistory {
    /// A longer pause ends a series of refusals.
    private static let pauseMilliseconds: UInt64 = 15_000
    private static let keptMilliseconds: UInt64 = 600_000
    private static let quotasMax = 8
    private static let reasonBytesMax = 300

    private struct Entry {
        var count = 0
        var reason = ""
        var seriesBegan: UInt64
        var last: UInt64
    }

    private var entries: [RefusalCause: Entry] = [:]

    mutating func record(_ cause: RefusalCause, reason: String, at time: MonotonicTime) {
        let now = time.milliseconds
        var entry = entries[cause] ?? Entry(seriesBegan: now, last: now)
        if now - entry.last > Self.pauseMilliseconds { entry.seriesBegan = now }
        (entry.count, entry.reason, entry.last) = (entry.count + 1, reason, now)
        guard entries.updateValue(entry, forKey: cause) == nil else { return }
        let quotas = entries.filter { $0.key.isOfTenant }
        if quotas.count > Self.quotasMax,
            let oldest = quotas.min(by: { $0.value.last < $1.value.last })
        {
            entries[oldest.key] = nil
        }
    }

    /// Call it when another problem explains the refusals so far, so that they do not count as a
    /// problem once that one has ended.
    mutating func endSeries(of cause: RefusalCause) {
        guard let last = entries[cause]?.last else { return }
        entries[cause]?.seriesBegan = last
    }

    mutating func report(at time: MonotonicTime) -> (problems: [String], notes: [String]) {
        let now = time.milliseconds
        entries = entries.filter { now - $0.value.last <= Self.keptMilliseconds }
        var problems = [String]()
        var notes = [String]()
        for (cause, entry) in entries {
            let reason = String(
                decoding: entry.reason.utf8.prefix(Self.reasonBytesMax), as: UTF8.self)
            let age = now - entry.last
            if let tolerated = cause.toleratedMilliseconds, age <= Self.pauseMilliseconds,
                entry.last - entry.seriesBegan >= tolerated
            {
                problems.append("it keeps refusing requests: \(reason). \(cause.remedy)")
            } else {
                notes.append(
                    "refused requests: \(entry.count), the last \(age / 1000) s ago: \(reason). "
                        + cause.remedy)
            }
        }
        return (problems.sorted(), notes.sorted())
    }
}
