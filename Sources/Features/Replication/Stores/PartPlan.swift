/// How an object is divided for a store that has S3's limits. Pure.
enum PartPlan {
    struct Part: Equatable, Sendable {
        let number: Int
        let range: Range<Int>
        /// `nil` unless it is one of the object's own parts.
        var etag: String?
    }

    private static let partBytes = (5 << 20)...(5 << 30)
    private static let countMax = 10_000
    private static let preferredBytes = 64 << 20

    /// Keeps the object's own parts, and so its ETag, unless S3 would refuse their sizes.
    ///
    /// - Returns: No parts if one PUT sends the object.
    static func parts(size: Int, own: [(number: Int, size: Int, etag: String)]) -> [Part] {
        if let last = own.last, last.size <= partBytes.upperBound,
            own.dropLast().allSatisfy({ partBytes.contains($0.size) })
        {
            var end = 0
            return own.map {
                end += $0.size
                return Part(number: $0.number, range: end - $0.size..<end, etag: $0.etag)
            }
        }
        guard size > partBytes.upperBound else { return [] }
        let step = max(preferredBytes, (size + countMax - 1) / countMax)
        return stride(from: 0, to: size, by: step).map {
            Part(number: $0 / step + 1, range: $0..<min(size, $0 + step))
        }
    }
}
