import Core
import Messages
import S3

extension TagSet {
    package init(_ tags: [ProtoTag]) {
        self.init(stored: tags.map { Tag(key: $0.key, value: $0.value) })
    }

    package var stored: [ProtoTag] {
        tags.map { tag in
            var stored = ProtoTag()
            stored.key = tag.key
            stored.value = tag.value
            return stored
        }
    }
}

extension RetentionMode {
    /// A mode that this release does not know is reported as the stricter one.
    fileprivate init(_ stored: ProtoRetentionMode) {
        self = stored == .governance ? .governance : .compliance
    }

    fileprivate var stored: ProtoRetentionMode { self == .governance ? .governance : .compliance }
}

extension Retention {
    package init(_ stored: ProtoRetention) {
        self.init(mode: RetentionMode(stored.mode), until: WallTime(milliseconds: stored.untilMs))
    }

    package var stored: ProtoRetention {
        var stored = ProtoRetention()
        stored.mode = mode.stored
        stored.untilMs = until.milliseconds
        return stored
    }
}

extension DefaultRetention {
    package init(_ stored: ProtoDefaultRetention) {
        self.init(
            mode: RetentionMode(stored.mode),
            period: stored.years > 0 ? .years(Int(stored.years)) : .days(Int(stored.days)))
    }

    package var stored: ProtoDefaultRetention {
        var stored = ProtoDefaultRetention()
        stored.mode = mode.stored
        switch period {
        case .days(let days): stored.days = UInt32(days)
        case .years(let years): stored.years = UInt32(years)
        }
        return stored
    }
}
