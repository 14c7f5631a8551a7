import ObjectStore
import Testing

struct FairQueueTests {
    private var queue = FairQueue<String>()

    /// An element's client is its first letter, and `r` is an administrator.
    @discardableResult
    private mutating func add(_ elements: String..., countMax: Int = 100) -> [String] {
        elements.compactMap {
            let client = QueueClient(name: String($0.prefix(1)), isAdministrator: $0.first == "r")
            return queue.add($0, of: client, countMax: countMax)
        }
    }

    private mutating func take(_ count: Int) -> [String] {
        (0..<count).map { _ in queue.removeFirst() }
    }

    @Test mutating func clientsTakeTurnsBehindAdministrators() {
        add("a1", "a2", "a3", "b1", "b2", "r1", "r2")
        #expect(take(7) == ["r1", "r2", "a1", "b1", "a2", "b2", "a3"])
    }

    @Test mutating func newcomersDoNotStarveALongQueue() {
        add("a1", "a2", "a3")
        var served: [String] = []
        for _ in 0..<6 {
            add("b")
            served += take(1)
        }
        #expect(served.filter { $0 != "b" } == ["a1", "a2", "a3"])
    }

    @Test mutating func aFullQueueRefusesTheClientThatHasMost() {
        #expect(add("a1", "a2", "a3", "a4", "b1", "r1", countMax: 3) == ["a4", "a3", "a2"])
        #expect(take(3) == ["r1", "a1", "b1"])
    }
}
