import Core
import S3Base

/// The length of a day in lifecycle rules, which can be shortened for tests.
package struct LifecycleDay: Equatable, Sendable {
    package static let real = LifecycleDay(milliseconds: 86_400_000)

    package let milliseconds: Int64

    package init(milliseconds: Int64) { self.milliseconds = milliseconds }

    /// Real days end at the next midnight UTC, as in S3. Shortened ones are not rounded.
    func time(_ days: Int, after start: WallTime) -> WallTime {
        // Far beyond any date, and far from an overflow.
        let end = min(max(0, start.milliseconds), 1 << 60) + Int64(days) * milliseconds
        guard self == .real else { return WallTime(milliseconds: end) }
        return WallTime(milliseconds: (end + milliseconds - 1) / milliseconds * milliseconds)
    }
}

/// An object or a delete marker, as rules see it.
package struct LifecycleVersion: Sendable {
    package enum State: Equatable, Sendable {
        case current
        /// - Parameter newer: Noncurrent versions of the key that are newer, delete markers too.
        case noncurrent(since: WallTime, newer: Int)
        /// A delete marker that is its key's only version.
        case expiredMarker
    }

    let key: [UInt8]
    let size: Int64
    let modified: WallTime
    let tags: [TagSet.Tag]
    let state: State

    package init(key: [UInt8], size: Int64, modified: WallTime, tags: [TagSet.Tag], state: State) {
        self.key = key
        self.size = size
        self.modified = modified
        self.tags = tags
        self.state = state
    }
}

/// Decides when versions expire and uploads are aborted. Where rules overlap, the earliest wins.
package struct LifecycleEvaluator: Sendable {
    package struct Due: Equatable, Sendable {
        package let time: WallTime
        package let rule: LifecycleRule
    }

    package let rules: [LifecycleRule]
    private let day: LifecycleDay

    /// - Parameter rules: Disabled ones are ignored.
    package init(_ rules: [LifecycleRule], day: LifecycleDay = .real) {
        self.rules = rules.filter(\.isEnabled)
        self.day = day
    }

    /// `nil`: no rule expires the version in its present state.
    package func expiry(of version: LifecycleVersion) -> Due? {
        earliest { rule in
            guard rule.filter.matches(key: version.key, size: version.size, tags: version.tags)
            else { return nil }
            return expiry(of: version, by: rule)
        }
    }

    package func abort(ofUpload key: [UInt8], initiated: WallTime) -> Due? {
        earliest { rule in
            guard let days = rule.abortDays, key.starts(with: rule.filter.prefix) else {
                return nil
            }
            return day.time(days, after: initiated)
        }
    }

    /// Whether the expiry of the key's current version can depend on its tags.
    package func needsTags(of key: [UInt8]) -> Bool {
        rules.contains {
            !$0.filter.tags.isEmpty && $0.expiration != nil && key.starts(with: $0.filter.prefix)
        }
    }

    /// Disjoint prefixes that cover every rule, in byte order, each with the rules under it.
    package var byPrefix: [(prefix: [UInt8], evaluator: LifecycleEvaluator)] {
        var groups: [(prefix: [UInt8], rules: [LifecycleRule])] = []
        let sorted = rules.sorted { $0.filter.prefix.lexicographicallyPrecedes($1.filter.prefix) }
        for rule in sorted {
            if let last = groups.last?.prefix, rule.filter.prefix.starts(with: last) {
                groups[groups.count - 1].rules.append(rule)
            } else {
                groups.append((rule.filter.prefix, [rule]))
            }
        }
        return groups.map { ($0.prefix, LifecycleEvaluator($0.rules, day: day)) }
    }

    private func expiry(of version: LifecycleVersion, by rule: LifecycleRule) -> WallTime? {
        if case .noncurrent(let since, let newer) = version.state {
            guard let action = rule.noncurrent, newer >= action.newerVersions ?? 0 else {
                return nil
            }
            return day.time(action.days ?? 0, after: since)
        }
        switch rule.expiration {
        case .days(let days): return day.time(days, after: version.modified)
        case .date(let date): return date
        case .deleteMarker(true) where version.state == .expiredMarker: return version.modified
        case .deleteMarker, nil: return nil
        }
    }

    private func earliest(_ time: (LifecycleRule) -> WallTime?) -> Due? {
        var first: Due?
        for rule in rules {
            guard let due = time(rule), due.milliseconds < first?.time.milliseconds ?? .max else {
                continue
            }
            first = Due(time: due, rule: rule)
        }
        return first
    }
}

extension LifecycleEvaluator.Due {
    /// The last day that an HTTP date can name.
    private static let latest: Int64 = 253_402_214_400_000

    package var dateHeader: String {
        HTTPDate.format(WallTime(milliseconds: min(time.milliseconds, Self.latest)))
    }

    /// URL-encoded, as in S3: an id may hold any character.
    package var ruleHeader: String { PercentCoding.encoded(rule.id, keepsSlash: true) }

    /// `x-amz-expiration`.
    package var expirationHeader: String {
        "expiry-date=\"\(dateHeader)\", rule-id=\"\(ruleHeader)\""
    }
}
