/// The user on whose behalf a request runs. A ``FairQueue`` gives each such client equal turns.
package struct QueueClient: Sendable {
    /// Background work and anonymous requests count as one client.
    package static let background: QueueClient = QueueClient(name: "")

    let name: String
    /// An administrator's requests are served first.
    package let isAdministrator: Bool

    package init(name: String, isAdministrator: Bool = false) {
        self.name = name
        self.isAdministrator = isAdministrator
    }
}

/// A bounded round-robin queue, used for example for requests that wait for memory. Each round
/// serves one element per client, so a client with many elements delays another client by only one.
/// Administrators are served before all rounds.
package struct FairQueue<Element> {
    fileprivate struct Entry {
        let element: Element
        let client: String
        /// 0 for an administrator.
        let round: UInt64
    }

    /// Sorted by round, then by arrival.
    private var entries: [Entry] = []
    private var currentRound: UInt64 = 1

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }
    package var count: Int { entries.count }
    package var first: Element? { entries.first?.element }

    /// - Returns: The evicted element, if the queue would exceed `countMax`. That is the one that
    ///   would be served last: the new one, unless another client has more elements queued.
    package mutating func add(_ element: Element, of client: QueueClient, countMax: Int) -> Element?
    {
        let previous: UInt64 = entries.last { $0.client == client.name }?.round ?? 0
        let round: UInt64 = client.isAdministrator ? 0 : max(currentRound, previous) + 1
        entries.insert(
            Entry(element: element, client: client.name, round: round),
            at: entries.firstIndex { $0.round > round } ?? entries.count)
        return entries.count > countMax ? entries.removeLast().element : nil
    }

    package mutating func removeFirst() -> Element {
        let entry: Entry = entries.removeFirst()
        currentRound = max(currentRound, entry.round)
        return entry.element
    }

    package mutating func remove(where isLeaving: (Element) -> Bool) -> [Element] {
        let leaving: [Element] = entries.map(\.element).filter(isLeaving)
        if !leaving.isEmpty { entries.removeAll { isLeaving($0.element) } }
        return leaving
    }
}

extension FairQueue: Sendable where Element: Sendable {}
extension FairQueue.Entry: Sendable where Element: Sendable {}
