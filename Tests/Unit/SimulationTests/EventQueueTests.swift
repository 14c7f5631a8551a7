import Core
import Testing

@testable import Simulation

@Suite struct EventQueueTests {
    @Test(arguments: 0..<10 as Range<UInt64>)
    func `events run in time order, and at equal times in scheduling order`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var queue = EventQueue<Int>()
        var model: [(time: UInt64, event: Int)] = []
        for number in 0..<600 {
            // It grows, and then runs empty.
            if Int.random(in: 0..<600, using: &random) > number {
                let time = UInt64.random(in: 0..<20, using: &random)
                queue.add(number, at: time)
                let place = model.firstIndex { $0.time > time } ?? model.count
                model.insert((time, number), at: place)
            } else {
                let expected = model.isEmpty ? nil : model.removeFirst().event
                #expect(queue.removeFirst()?.event == expected)
            }
            #expect(queue.nextTime == model.first?.time)
        }
    }
}
