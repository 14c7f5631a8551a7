/// Polynomials over GF(2) modulo a CRC's own, bit-reflected as the CRCs are: the highest bit is
/// the coefficient of x⁰. After Mark Adler's `crc32_combine` in zlib.
package struct PolynomialField: Sendable {
    package static let crc32 = Self(width: 32, polynomial: 0xEDB8_8320)
    package static let crc32c = Self(width: 32, polynomial: 0x82F6_3B78)
    package static let crc64nvme = Self(width: 64, polynomial: 0x9A6C_9329_AC4B_C9B5)

    private let width: Int
    private let polynomial: UInt64

    package func multiply(_ left: UInt64, _ right: UInt64) -> UInt64 {
        var product: UInt64 = 0
        var factor = right
        var bit = UInt64(1) << UInt64(width - 1)
        while bit != 0 {
            if left & bit != 0 { product ^= factor }
            factor = factor & 1 == 1 ? factor >> 1 ^ polynomial : factor >> 1
            bit >>= 1
        }
        return product
    }

    /// x to the power of `8 * bytes`: what appending that many bytes multiplies by.
    package func power(bytes: Int) -> UInt64 {
        var result = UInt64(1) << UInt64(width - 1)
        var square = UInt64(1) << UInt64(width - 2)
        for _ in 0..<3 { square = multiply(square, square) }
        var rest = bytes
        while rest > 0 {
            if rest & 1 == 1 { result = multiply(result, square) }
            square = multiply(square, square)
            rest >>= 1
        }
        return result
    }
}
