import Foundation

extension [UInt8] {
    /// `==` goes through them one by one, which takes longer than to store and to read them.
    func isSame(as other: [UInt8]) -> Bool {
        count == other.count && (isEmpty || memcmp(self, other, count) == 0)
    }
}
