import Foundation

extension [UInt8] {
    /// Compares with `memcmp`. `==` goes byte by byte, which takes longer than storing and reading
    /// them.
    func isSame(as other: [UInt8]) -> Bool {
        count == other.count && (isEmpty || memcmp(self, other, count) == 0)
    }
}
