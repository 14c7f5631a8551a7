/// A priority queue of simulation events, ordered by time and then by insertion.
struct EventQueue<Event> {
    /// Refers to its event by index, since heap items are moved often.
    private struct Item {
        var time: UInt64
        var number: UInt64
        var place: Int

        func isBefore(_ other: Item) -> Bool {
            (time, number) < (other.time, other.number)
        }
    }

    /// A binary min-heap.
    private var items: [Item] = []
    private var events: [Event?] = []
    private var freePlaces: [Int] = []
    private var nextNumber: UInt64 = 0

    var nextTime: UInt64? { items.first?.time }
    var count: Int { items.count }

    mutating func add(_ event: Event, at time: UInt64) {
        let place = freePlaces.popLast() ?? events.count
        if place < events.count { events[place] = event } else { events.append(event) }
        let item = Item(time: time, number: nextNumber, place: place)
        nextNumber += 1
        items.append(item)
        items.withUnsafeMutableBufferPointer { Self.siftUp(item, in: $0) }
    }

    mutating func removeFirst() -> (time: UInt64, event: Event)? {
        guard let first = items.first, let last = items.popLast() else { return nil }
        if !items.isEmpty { items.withUnsafeMutableBufferPointer { Self.siftDown(last, in: $0) } }
        freePlaces.append(first.place)
        return events[first.place].take().map { (first.time, $0) }
    }

    /// Moves an item up from the end of the heap to its position.
    private static func siftUp(_ item: Item, in heap: UnsafeMutableBufferPointer<Item>) {
        var place = heap.count - 1
        while place > 0, item.isBefore(heap[(place - 1) / 2]) {
            heap[place] = heap[(place - 1) / 2]
            place = (place - 1) / 2
        }
        heap[place] = item
    }

    /// Moves an item down from the top of the heap to its position.
    private static func siftDown(_ item: Item, in heap: UnsafeMutableBufferPointer<Item>) {
        var place = 0
        while place * 2 + 1 < heap.count {
            var child = place * 2 + 1
            if child + 1 < heap.count, heap[child + 1].isBefore(heap[child]) { child += 1 }
            guard heap[child].isBefore(item) else { break }
            heap[place] = heap[child]
            place = child
        }
        heap[place] = item
    }
}
