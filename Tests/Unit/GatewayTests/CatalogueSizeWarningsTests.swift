import Core
import Messages
import Testing

@testable import AdminServer

@Suite struct CatalogueSizeWarningsTests {
    @Test func `a range is reported from four fifths of the supported size`() {
        let notes = [79_999_999, 80_000_000, 100_000_001].map {
            CatalogueSizeWarnings.note(on: RangeID(rawValue: 2), objects: $0)
        }
        #expect(notes[0] == nil)
        #expect(notes[1]?.hasPrefix("range-2 has 80000000 objects, near the supported") == true)
        #expect(notes[2]?.contains("above the supported") == true)
    }

    @Test func `a disk is reported if a copy does not fit, or it fills within two weeks`() {
        func note(free: UInt64, largest: UInt64 = 10, loss: UInt64 = 0) -> String? {
            CatalogueSizeWarnings.note(
                on: .with {
                    ($0.freeBytes, $0.reservedBytes) = (free << 30, 1 << 30)
                    ($0.largestRangeBytes, $0.lossPerDayBytes) = (largest << 30, loss << 30)
                })
        }
        #expect(note(free: 11) == nil && note(free: 29, loss: 2) == nil && note(free: 0) == nil)
        #expect(note(free: 10)?.contains("(10 GiB needed, 9 GiB free)") == true)
        #expect(
            note(free: 28, loss: 2)?.contains("2 GiB a day, and will be full in about 13 days")
                == true)
        #expect(note(free: 11, loss: 20)?.contains("in about 12 h") == true)
    }
}
