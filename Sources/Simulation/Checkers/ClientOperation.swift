/// One request of a simulated client and its response: an entry of a ``ClientHistory``.
///
/// An object is identified by the token of its write: its ETag, if every write has distinct bytes,
/// or anything else that no two writes share. Keys are compared as Swift strings.
package struct ClientOperation: Sendable, CustomStringConvertible {
    /// What must hold for a write to take effect.
    package enum Condition: Hashable, Sendable {
        case always
        /// `If-None-Match: *`
        case absent
        /// `If-Match` with the token of the write that must be found.
        case match(String)
    }

    package enum Kind: Sendable {
        case put(key: String, value: String, if: Condition = .always)
        case delete(key: String)
        /// GET or HEAD. `value` is the token that it saw, or `nil` if there was no object. A write
        /// whose `If-Match` got a 404 is recorded as such a read too.
        case read(key: String, value: String?)
        case list(Page)
    }

    /// One page of a listing. It need not be a snapshot: it reads each key of its span at some time
    /// during the request. Keys outside its span are not checked.
    package struct Page: Sendable {
        /// The span is (`after`, `upto`] in the order of UTF-8 bytes; "" is before all keys.
        package let after: String
        /// `nil` on the last page: there are no further keys.
        package let upto: String?
        /// Token by key.
        package let seen: [String: String]

        package init(after: String = "", upto: String? = nil, seen: [String: String] = [:]) {
            self.after = after
            self.upto = upto
            self.seen = seen
        }

        package func covers(_ key: String) -> Bool {
            Self.isInOrder(after, key) && !(upto.map { Self.isInOrder($0, key) } ?? false)
        }

        /// Whether `first` is listed before `second`. Not `<`, which normalizes.
        static func isInOrder(_ first: String, _ second: String) -> Bool {
            first.utf8.lexicographicallyPrecedes(second.utf8)
        }
    }

    package enum Response: String, Sendable {
        case ok
        /// The condition of a put did not hold; for an `If-Match` there was another object.
        case refused
        /// Certainly without effect: rejected, or never sent.
        case failed
        /// Anything else, such as a timeout: it may take effect at any later time, or never.
        case unknown
    }

    package let client: String
    package let kind: Kind
    /// Simulated nanoseconds or a sequence number: whatever orders all operations of the history.
    package let began: UInt64
    /// When the client got a response or timed out; `nil` if it is still waiting. Invariant: not
    /// before `began`, and `nil` only if the outcome is unknown.
    package let ended: UInt64?
    package let response: Response

    package init(
        client: String, _ kind: Kind, began: UInt64, ended: UInt64?, response: Response = .ok
    ) {
        precondition(ended ?? began >= began, "an operation ends after it began")
        precondition(ended != nil || response == .unknown, "an answer has a time")
        if response == .refused {
            guard case .put(_, _, let condition) = kind, condition != .always else {
                preconditionFailure("only a conditional put is refused")
            }
        }
        self.client = client
        self.kind = kind
        self.began = began
        self.ended = ended
        self.response = response
    }

    /// Whether it reads or writes the key.
    package func touches(_ key: String) -> Bool {
        switch kind {
        case .put(let own, _, _), .delete(let own), .read(let own, _): own == key
        case .list(let page): page.covers(key)
        }
    }

    package var isWrite: Bool {
        switch kind {
        case .put, .delete: true
        case .read, .list: false
        }
    }
}

// As text, on one line.
extension ClientOperation {
    package var description: String { description(on: nil) }

    /// - Parameter key: If given, a page shows only what it saw of this key.
    package func description(on key: String?) -> String {
        "[\(times)] \(client) \(summary(on: key)): \(response)"
    }

    private var times: String {
        "\(Self.grouped(began))…\(ended.map(Self.grouped) ?? "")"
    }

    private func summary(on key: String?) -> String {
        switch kind {
        case .put(let key, let value, .always): "put \(key) = \(Self.short(value))"
        case .put(let key, let value, .absent): "put \(key) = \(Self.short(value)) if absent"
        case .put(let key, let value, .match(let old)):
            "put \(key) = \(Self.short(value)) if it is \(Self.short(old))"
        case .delete(let key): "delete \(key)"
        case .read(let key, _) where response != .ok: "read \(key)"
        case .read(let key, let value): "read \(key) -> \(Self.short(value))"
        case .list(let page): Self.summary(of: page, on: key, hasResult: response == .ok)
        }
    }

    private static func summary(of page: Page, on key: String?, hasResult: Bool) -> String {
        let start = page.after.isEmpty ? "" : " after \(page.after)"
        let end = page.upto.map { " up to \($0)" } ?? ""
        guard hasResult else { return "list\(start)\(end)" }
        if let key { return "list\(start)\(end) -> \(key) is \(short(page.seen[key]))" }
        let shown = page.seen.sorted { Page.isInOrder($0.key, $1.key) }.prefix(4)
            .map { "\($0.key) = \(short($0.value))" }.joined(separator: ", ")
        let rest = page.seen.count > 4 ? ", …" : ""
        return "list\(start)\(end) -> \(page.seen.count) keys (\(shown)\(rest))"
    }

    /// Abbreviates a token for messages.
    static func short(_ value: String?) -> String {
        guard let value else { return "nothing" }
        return value.count <= 16 ? value : value.prefix(12) + "…"
    }

    /// Formats a number as 1_234_567.
    private static func grouped(_ number: UInt64) -> String {
        let digits = Array(String(number))
        var text = ""
        for (offset, digit) in digits.enumerated() {
            if offset > 0, (digits.count - offset) % 3 == 0 { text += "_" }
            text.append(digit)
        }
        return text
    }
}
